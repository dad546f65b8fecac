# Two services: the web server reaches the database by its name, and the database's volume survives restarts and updates.
version: "1.0"

services:
  web:
    image: wordpress:6.7-apache
    env:
      - WORDPRESS_DB_HOST=db
      - WORDPRESS_DB_USER=wordpress
      - WORDPRESS_DB_NAME=wordpress
    secrets:
      - name: db-password
        file: ./secrets/db-password.txt
        env: WORDPRESS_DB_PASSWORD
    expose:
      - port: 80
        as: 80
        accept:
          - blog.example.com # your own domain, beside the provider's
        http_options:
          max_body_size: 67108864 # uploads of 64 MiB
        to:
          - global: true
  db:
    image: mariadb:10.11
    env:
      - MARIADB_RANDOM_ROOT_PASSWORD=1
      - MARIADB_DATABASE=wordpress
      - MARIADB_USER=wordpress
    secrets:
      - name: db-password
        file: ./secrets/db-password.txt
        env: MARIADB_PASSWORD
    expose:
      - port: 3306
        to:
          - service: web # and nobody else
    params:
      storage:
        data:
          mount: /var/lib/mysql

profiles:
  name: blog
  mode: provider
  duration: 30d
  tiers:
    - community # any trust tier; `iono quote` says how many providers each tier has
  compute:
    web:
      resources:
        cpu:
          units: 1
        memory:
          size: 1Gi
        storage:
          size: 4Gi
    db:
      resources:
        cpu:
          units: 1
        memory:
          size: 1Gi
        storage:
          - size: 1Gi
          - name: data
            size: 10Gi
            attributes:
              persistent: true
              class: nvme
  placement:
    europe:
      attributes:
        region: eu-west
      pricing:
        web:
          token: USDC
          amount: 0.02
        db:
          token: USDC
          amount: 0.03

deployment:
  web:
    europe:
      profile: web
      count: 2
  db:
    europe:
      profile: db
      count: 1
