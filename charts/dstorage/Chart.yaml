apiVersion: v2
name: dstorage
description: An S3-compatible, strongly consistent object store, as one pod or a replicated cluster
type: application
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.27.0-0"
keywords: [s3, object-storage]
