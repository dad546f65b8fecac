# Secrets stay out of the manifest: `iono` reads them from files beside it, and sends them to the provider over an
# encrypted connection. The chain has only a salted hash of the whole manifest.
version: "1.0"

services:
  api:
    image: ghcr.io/example/private-api:2.1
    credentials:
      host: ghcr.io
      username: example
      password_file: ./secrets/registry-token.txt
    secrets:
      - name: database-url
        file: ./secrets/database-url.txt
        env: DATABASE_URL # as a variable, without the newline at the end
      - name: tls-key
        file: ./secrets/tls.key
        mount: /etc/api/tls.key # as a file, byte for byte
      - name: license
        file: ./secrets/license.bin # neither env nor mount: /run/secrets/license
    expose:
      - port: 8443
        to:
          - global: true

profiles:
  name: api
  mode: provider
  duration: 7d
  compute:
    api:
      resources:
        cpu:
          units: 500m
        memory:
          size: 256Mi
        storage:
          size: 1Gi
  placement:
    anywhere:
      pricing:
        api:
          token: USDC
          amount: 0.03

deployment:
  api:
    anywhere:
      profile: api
      count: 1
