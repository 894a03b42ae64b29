apiVersion: v2
name: ottla
description: A secure cluster of Ottla, a broker that is compatible with Apache Kafka
type: application
version: 0.34.0
appVersion: 0.34.0
kubeVersion: ">=1.27.0-0"
keywords: [kafka, streaming, schema-registry]
