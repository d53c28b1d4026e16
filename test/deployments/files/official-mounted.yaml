# The official image with a read-only directory of settings. The variable is a habit from Bitnami's image.
volumes: { data: {} }
services:
  zookeeper:
    image: zoetrope
    environment: [ALLOW_ANONYMOUS_LOGIN=yes]
    volumes: ["./conf:/conf:ro", "data:/data"]
    healthcheck: { test: "wget -q -O - http://localhost:8080/commands/ruok" }
