"""A requirer of etcd_client. Version 1 is Canonical's library, unchanged.

The library of version 0 is not on PyPI, so this charm writes and reads that version's keys itself.
"""

import importlib
import json
import warnings

import ops
from cryptography.fernet import Fernet

# The library causes dozens of warnings in each hook, and each would run juju-log.
warnings.filterwarnings("ignore", module="pydantic")


class Requirer(ops.CharmBase):
    stored = ops.StoredState()

    def __init__(self, framework):
        super().__init__(framework)
        self.stored.set_default(is_created=False)
        self.relation = self.model.get_relation("etcd")
        framework.observe(self.on.show_action, self.show)
        if self.config["version"] == 0:
            framework.observe(self.on.config_changed, self.request_v0)
            framework.observe(self.on.etcd_relation_created, self.request_v0)
            framework.observe(self.on.etcd_relation_changed, self.request_v0)
            return
        # Slow to import, so version 0 does without it.
        self.lib = lib = importlib.import_module("dpcharmlibs.interfaces")
        self.requests = [
            lib.RequirerCommonModel(resource=prefix, salt="salt", mtls_cert=self.config["cert"])
            for prefix in self.config["prefix"].split(",")
        ]
        self.etcd = lib.ResourceRequirerEventHandler(self, "etcd", self.requests, lib.ResourceProviderModel)
        framework.observe(self.etcd.on.resource_created, self.created)
        framework.observe(self.on.config_changed, self.request_v1)

    def created(self, _):
        self.stored.is_created = True

    def request_v1(self, _):
        if self.relation:
            # Edit the published requests. New ones would lose secret-mtls: the library finds an existing secret by
            # its label, and then does not know its URI.
            model = self.lib.RequirerDataContractV1[self.lib.RequirerCommonModel]
            contract = self.etcd.interface.build_model(self.relation.id, model)
            for request in contract.requests:
                request.mtls_cert = self.config["cert"]
            self.etcd.interface.write_model(self.relation.id, contract)

    def request_v0(self, _):
        if not self.relation:
            return
        own, theirs = self.relation.data[self.app], self.relation.data[self.relation.app]
        own["prefix"] = self.config["prefix"]
        content = {"mtls-cert": self.config["cert"]}
        if self.relation.remote_model.uuid != self.model.uuid:
            if "encryption-secret" in theirs and "mtls-cert" not in own:
                own["encryption-secret"] = theirs["encryption-secret"]
                key = self.content(theirs["encryption-secret"])["encryption-key"]
                own["mtls-cert"] = Fernet(key).encrypt(content["mtls-cert"].encode()).decode()
        elif "secret-mtls" in own:
            self.model.get_secret(id=own["secret-mtls"]).set_content(content)
        else:
            secret = self.app.add_secret(content)
            secret.grant(self.relation)
            own["secret-mtls"] = secret.id

    def content(self, uri):
        return self.model.get_secret(id=uri).get_content(refresh=True)

    def show(self, event):
        theirs = self.relation.data[self.relation.app]
        if self.config["version"] == 0:
            response = {**theirs, **self.content(theirs["secret-user"]), **self.content(theirs["secret-tls"])}
            assert response["tls"] == "True"
        else:
            assert self.stored.is_created and self.etcd.are_all_resources_created(self.relation.id)
            responses = self.etcd.interface.build_model(self.relation.id, component=self.relation.app).requests
            assert len(responses) == len(self.requests) and responses[0].tls is True
            response = responses[0].model_dump() | {
                key: getattr(responses[0], key.replace("-", "_")) for key in ("username", "uris", "tls-ca")
            }
        keys = ("username", "uris", "tls-ca", "endpoints", "version")
        event.set_results({"response": json.dumps({key: response[key] for key in keys})})


ops.main(Requirer)
