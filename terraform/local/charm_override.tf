# Replaces the block `charm` of main.tf. This is a module of its own, so that the parent still works with providers that
# lack `local_charm`.
resource "juju_application" "quorate" {
  dynamic "charm" {
    for_each = []

    content {
      name = var.charm_name
    }
  }

  local_charm {
    name = var.charm_name
    path = var.charm_path
    base = var.base
  }
}
