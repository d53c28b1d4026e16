apiVersion: v2
name: zoetrope
description: A coordination service for unmodified Apache ZooKeeper clients
type: application
version: 0.1.0
appVersion: 0.1.0
keywords: [zookeeper, coordination]
