resource "juju_application" "quorate" {
  model_uuid = var.model_uuid
  name       = var.app_name

  charm {
    name     = var.charm_name
    base     = var.base
    channel  = var.channel
    revision = var.revision
  }

  config             = var.config
  constraints        = var.constraints
  endpoint_bindings  = length(var.endpoint_bindings) > 0 ? var.endpoint_bindings : null
  resources          = length(var.resources) > 0 ? var.resources : null
  storage_directives = length(var.storage_directives) > 0 ? var.storage_directives : null

  # The provider rejects a plan that sets both.
  machines = length(var.machines) > 0 ? var.machines : null
  units    = length(var.machines) > 0 ? null : var.units

  dynamic "expose" {
    for_each = length(var.expose) > 0 ? [var.expose] : []

    content {
      cidrs     = lookup(expose.value, "cidrs", null)
      endpoints = lookup(expose.value, "endpoints", null)
      spaces    = lookup(expose.value, "spaces", null)
    }
  }
}

resource "juju_offer" "quorate" {
  for_each = toset(var.offered_endpoints)

  model_uuid       = var.model_uuid
  application_name = juju_application.quorate.name
  endpoints        = [each.key]
  name             = "${var.app_name}-${each.key}"
}
