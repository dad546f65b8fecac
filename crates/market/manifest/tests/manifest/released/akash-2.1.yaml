version: 2.1
services:
  app:
    image: nginx
    credentials: {host: docker.io, username: me, password: "hunter22", email: me@example.com}
    expose: [{port: 80, to: [{global: true}]}]
profiles:
  compute:
    app: {resources: {cpu: {units: "1.0"}, memory: {size: 64Mi}, storage: {size: 64Mi}, gpu: {units: 0}}}
  placement:
    akash: {pricing: {app: {denom: uusdc, amount: 100}}}
deployment:
  app: {akash: {profile: app, count: 1}}
