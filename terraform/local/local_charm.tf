variable "charm_path" {
  description = "The .charm file to deploy. A change of its content refreshes the application."
  type        = string
  nullable    = false

  validation {
    condition     = fileexists(var.charm_path)
    error_message = "Variable charm_path names no file: run `cargo xtask charm`, or download the charm of a release."
  }
}

# Also fails the plan if the provider lacks the block, which an override file would drop silently.
output "local_charm" {
  description = "The deployed file, as the provider records it."
  value       = juju_application.quorate.local_charm
}
