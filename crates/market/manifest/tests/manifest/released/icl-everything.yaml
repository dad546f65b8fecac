# Every key of the network's own dialect that a provider can serve.
version: "1.0"
services:
  web:
    image: registry.example.com:5000/team/web:1.2.3
    pull_policy: Always
    command: ["/bin/web", "--listen"]
    args: ["--port", "8080", "--name=$(HOSTNAME)"]
    env:
      - MODE=live
      - EMPTY=
      - EQUATION=a=b=c
      - QUOTE="inside"
      - "WHOLE=with # and: colon"
      - NEO4J_server.config-strict=1
    secrets:
      - {name: db-password, file: ./db.txt, env: DB_PASSWORD}
      - {name: key, file: ./key.pem, mount: /etc/web/key.pem}
      - {name: plain, file: ./plain}
    credentials:
      registry: registry.example.com
      username: me
      password_file: ./token
    expose:
      - port: 8080
        as: 80
        accept: [Shop.Example.com, www.example.com]
        http_options: {max_body_size: 2097152, read_timeout: 30000, next_tries: 2, next_cases: ["500", error]}
        use_public_port: true
        to:
          - global: true
      - port: 9000
        proto: udp
        to: [{global: true}]
      - port_range: 9100-9102
        port_range_as: 9200-9202
        to: [{service: db}]
    params:
      storage:
        cache: {mount: /var/cache}
        shm: {mount: /dev/shm}
  db:
    image: postgres@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
    expose:
      - port: 5432
        to: [{service: web}]
    params:
      storage:
        data: {mount: /var/lib/postgresql/data, readOnly: false}
    depends_on: [web]
profiles:
  name: shop
  mode: fizz
  duration: 90min
  tiers: [secured-2, community-5]
  compute:
    web:
      resources:
        cpu: {units: 0.5}
        memory: {size: 512Mi}
        storage:
          - size: 1.5G
          - {name: cache, size: 100M}
          - {name: shm, size: 64Mi, attributes: {class: ram}}
        gpu:
          units: 2
          attributes: {vendor: {nvidia: [{model: A100, ram: 80Gi, interface: sxm4}, {model: h100}]}}
    db:
      resources:
        cpu: {units: 250m}
        memory: {size: 1Gi}
        storage: [{name: data, size: 10Gi, attributes: {persistent: true, class: beta3}}]
  placement:
    anywhere:
      attributes:
        region: eu-west/3
        strict_region: true
        desired_provider: 7
        compute: general
        connectivity: high
        compliance: [gdpr, soc2]
      pricing:
        web: {token: uSPON, amount: 0.05}
        db: {token: SPON, amount: 0.000001}
deployment:
  web: {anywhere: {profile: web, count: 3}}
  db: {anywhere: {profile: db, count: 1}}
