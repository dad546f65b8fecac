apiVersion: v2
name: ionosphere-provider
description: Rents a cluster's spare capacity out on Ionosphere
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.20.0-0"
keywords: [compute, marketplace, gpu]
