version: "1.0"
services:
  app:
    image: &image busybox:1.36
    # Other readers of YAML take these for numbers, times or booleans.
    args: [08, 1e3, 0x1F, 0o17, 1_000, 22:22, 1.10, yes, True, 2024-01-31, +1, -0, "2.0", 'it''s', ~x]
    env:
      - VERSION=1.10 # as released
      - TEXT=größer 🚀
      - >-
        FOLDED=one
        two
      - |
        LINES=one
        two
      - "ESCAPED=tab\tand \u00e9"
      - PLAIN=one
        two
  copy:
    image: *image
    command: &words [sh, -c, sleep 60]
  third:
    image: *image
    command: *words
profiles:
  name: 1.10
  duration: 1d
  compute:
    small: &small {resources: {cpu: {units: 1}, memory: {size: 64Mi}, storage: {size: 64Mi}}}
    merged:
      <<: *small
  placement:
    anywhere:
      pricing:
        small: &price {token: SPON, amount: 0.10}
        merged: *price
deployment:
  app: {anywhere: {profile: small, count: 1}}
  copy: {anywhere: {profile: merged, count: 1}}
  third: {anywhere: {profile: merged, count: 1}}
