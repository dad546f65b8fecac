# A game server with a UDP port, a TCP port and a range of ports. The provider assigns a public port to each; `iono deploy`
# and `iono status` show them.
version: "1.0"

services:
  game:
    image: ghcr.io/example/game-server:1.4
    expose:
      - port: 27015
        proto: udp
        to:
          - global: true
      - port: 27015
        proto: tcp
        to:
          - global: true
      - port_range: 30000-30003
        to:
          - global: true

profiles:
  name: game
  mode: provider
  duration: 1d
  compute:
    game:
      resources:
        cpu:
          units: 2
        memory:
          size: 2Gi
        storage:
          size: 5Gi
  placement:
    anywhere:
      pricing:
        game:
          token: USDC
          amount: 0.15

deployment:
  game:
    anywhere:
      profile: game
      count: 1
