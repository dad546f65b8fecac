# The OCI configuration of a daemon's image, which has one layer.
#   $architecture, $version, $daemon, $user   texts
#   $layer     the layer's digest
#   $volumes   an object with the paths of the volumes as its keys
{
  architecture: $architecture,
  os: "linux",
  # A build time would make each build another image.
  created: "1970-01-01T00:00:00Z",
  config: {
    User: $user,
    WorkingDir: "/var/lib/ionosphere",
    Env: ["PATH=/usr/bin:/bin"],
    Entrypoint: ["/usr/bin/\($daemon)", "--config", "/etc/ionosphere/\($daemon).toml"],
    Cmd: ["run"],
    Volumes: $volumes,
    Labels: {
      "org.opencontainers.image.title": "ionosphere-\($daemon)",
      "org.opencontainers.image.version": $version,
      "org.opencontainers.image.licenses": "Apache-2.0"
    }
  },
  rootfs: {type: "layers", diff_ids: [$layer]}
}
