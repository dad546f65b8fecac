# Sourced by `cluster`: small and large persistent volumes without a storage class. Each has its own file system, which
# enforces its size. They are `local` volumes, since `fsGroup` does not apply to `hostPath`. A released volume is
# emptied and made available again. Volumes of the class `growing` are in memory, where they can be resized.
# shellcheck shell=bash

SMALL=12 # of 16 MiB
LARGE=8  # of 1 GiB
GROWING=2 # of 16 MiB at first

start_volumes() {
  local index size class
  for index in $(seq $((SMALL + LARGE + GROWING))); do
    size=16 class=
    [ "$index" -le $SMALL ] || size=1024
    [ "$index" -le $((SMALL + LARGE)) ] || size=16 class=growing
    if [ -z "$class" ]; then mount_volume "$RUN/volumes/$index" "$size"; else mount_memory "$RUN/volumes/$index"; fi
    cat <<Y
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: testbed-$index}
spec:
  capacity: {storage: ${size}Mi}
  accessModes: [ReadWriteOnce]
  storageClassName: "$class"
  persistentVolumeReclaimPolicy: Retain
  local: {path: "$RUN/volumes/$index/data"}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$NODE]}]
Y
  done | kubectl apply -f - >/dev/null
  kubectl apply -f - >/dev/null <<Y
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: growing}
provisioner: kubernetes.io/no-provisioner
allowVolumeExpansion: true
Y
  local functions
  functions=$(declare -f follow_volumes recycle_volume follow_claims)
  start volumes bash -c "$functions; RUN=$RUN; KUBECONFIG=$RUN/admin.conf; export KUBECONFIG; follow_claims & follow_volumes"
}

# mount_volume FOLDER MIB: the file uses disk space only as it is filled; part of it is file system overhead.
mount_volume() {
  mountpoint -q "$1" || {
    mkdir -p "$1"
    truncate -s $(($2 + 4 + $2 / 16))M "$1.image"
    mkfs.ext4 -q -F -m 0 "$1.image"
    mount -o loop "$1.image" "$1"
  }
  mkdir -p "$1/data"
}

# mount_memory FOLDER
mount_memory() {
  mkdir -p "$1"
  mountpoint -q "$1" || mount -t tmpfs -o size=16m,mode=755 tmpfs "$1"
  mkdir -p "$1/data"
}

follow_volumes() {
  while true; do
    while read -r name phase; do
      [ "$phase" != Released ] || recycle_volume "$name"
    done < <(kubectl get persistentvolumes --watch --no-headers --output custom-columns=:.metadata.name,:.status.phase 2>/dev/null)
    # The API server is gone.
    sleep 1
  done
}

# Resizes volumes as a storage driver would.
follow_claims() {
  local columns=:.spec.storageClassName,:.spec.volumeName,:.spec.resources.requests.storage
  while true; do
    while read -r class volume size; do
      [ "$class" != growing ] || [ "$volume" = "<none>" ] ||
        mount -o "remount,size=${size%Mi}m" "$RUN/volumes/${volume#testbed-}"
    done < <(kubectl get persistentvolumeclaims --all-namespaces --watch --no-headers --output custom-columns="$columns" 2>/dev/null)
    sleep 1
  done
}

recycle_volume() {
  local folder=$RUN/volumes/${1#testbed-}/data
  rm -rf "$folder"
  mkdir -p "$folder"
  kubectl patch persistentvolume "$1" --type json --patch '[{"op": "remove", "path": "/spec/claimRef"}]' >/dev/null || true
}
