apiVersion: v2
name: quorate
description: A self-healing, etcd-compatible key-value store. Takes the values of Bitnami's etcd chart.
type: application
version: 0.7.0
appVersion: 0.7.0
home: https://github.com/quorate/quorate
keywords: [etcd, key-value, raft]
annotations:
  licenses: Apache-2.0
