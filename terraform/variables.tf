variable "app_name" {
  description = "Name of the application."
  type        = string
  default     = "etcd"
  nullable    = false
}

variable "base" {
  description = "Operating system of the machines: ubuntu@22.04, ubuntu@24.04 or ubuntu@26.04."
  type        = string
  default     = null
}

variable "channel" {
  description = "Charmhub channel."
  type        = string
  default     = "latest/stable"
  nullable    = false
}

variable "charm_name" {
  description = "Name under which the charm is published on Charmhub."
  type        = string
  default     = "quorate"
  nullable    = false
}

variable "config" {
  description = "Options of the charm. Without any, the application uses TLS and requires client certificates."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "constraints" {
  description = "Juju constraints for the machines, such as \"cores=2 mem=8G\"."
  type        = string
  default     = null
}

variable "endpoint_bindings" {
  description = "Network spaces of the endpoints. An entry without an endpoint sets the default space."
  type        = set(object({ endpoint = optional(string), space = string }))
  default     = []
  nullable    = false
}

variable "expose" {
  description = "Who may reach the client port: comma-separated cidrs, endpoints and spaces. Empty exposes nothing."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.expose), ["cidrs", "endpoints", "spaces"])) == 0
    error_message = "Variable expose has an unknown key: use cidrs, endpoints or spaces."
  }
}

variable "machines" {
  description = "IDs of existing machines, one for each unit. Replaces units."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "model_uuid" {
  description = "UUID of the Juju model."
  type        = string
  nullable    = false
}

variable "offered_endpoints" {
  description = "Endpoints to offer to other models, each as APP_NAME-ENDPOINT."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "resources" {
  description = "Charmhub revisions of the resources release and snapshot."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "revision" {
  description = "Charmhub revision of the charm. Null selects the newest in the channel."
  type        = number
  default     = null
}

variable "storage_directives" {
  description = "Storage for each unit, such as { data = \"ebs-ssd,20G\" }."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "units" {
  description = "Number of units. Three survive the loss of one. Lowering it destroys the storage of arbitrary units."
  type        = number
  default     = 1
  nullable    = false

  validation {
    condition     = var.units >= 1 && floor(var.units) == var.units
    error_message = "Variable units must be a whole number of at least 1, such as 3. Removing all units destroys the data."
  }
}
