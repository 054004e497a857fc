output "application" {
  description = "The juju_application resource."
  value       = juju_application.quorate
}

output "offers" {
  description = "The offers, by endpoint."
  value       = { for endpoint, offer in juju_offer.quorate : endpoint => { kind = "offer", url = offer.url } }
}

output "provides" {
  description = "The endpoints that the charm provides."
  value = {
    for endpoint in ["client", "cos-agent", "db", "etcd-client", "proxy"] :
    replace(endpoint, "-", "_") => { kind = "endpoint", name = juju_application.quorate.name, endpoint = endpoint }
  }
}

output "requires" {
  description = "The endpoints that the charm requires."
  value = {
    for endpoint in ["azure-credentials", "certificates", "client-certificates", "gcs-credentials", "s3-credentials"] :
    replace(endpoint, "-", "_") => { kind = "endpoint", name = juju_application.quorate.name, endpoint = endpoint }
  }
}
