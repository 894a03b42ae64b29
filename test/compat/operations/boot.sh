#!/bin/bash
# boot.sh FOLDER CGROUP NODE [SOURCE=PLACE]...: runs systemd as the first process of private namespaces, until standard
# input ends. Its root user has no privilege outside, and its only unit files are those below FOLDER/etc. It can read
# /usr, and each SOURCE at its PLACE. Run this script in private mount and network namespaces.
set -euo pipefail
folder=$1 cgroup=$2 node=$3 root=$1/root owner=100000

mkdir "$root"
mount -t tmpfs -o mode=755 tmpfs "$root"
mkdir -p "$root"/{usr,proc,sys,dev,run,tmp,root,old,var/{lib,log,tmp}}
chmod 1777 "$root/tmp" "$root/var/tmp"
cp -r "$folder/etc" "$root"
cp -r /etc/alternatives /etc/ld.so.cache /etc/java-* "$root/etc"
for name in bin sbin lib lib64; do ln -s "usr/$name" "$root/$name"; done
chown -hR "$owner:$owner" "$root"
mount --bind -o ro /usr "$root/usr"

mount -t tmpfs -o "mode=755,uid=$owner,gid=$owner" tmpfs "$root/usr/local"
install -d -o "$owner" -g "$owner" "$root/usr/local/bin"
ln -s /opt/node "$root/usr/local/bin/node"
for shared in "$node=/opt/node" "${@:4}"; do
  source=${shared%=*} place=$root${shared##*=}
  mkdir -p "$(dirname "$place")"
  if [ -d "$source" ]; then mkdir "$place"; else touch "$place"; fi
  mount --bind -o ro "$source" "$place"
done

unshare --user sleep infinity &
users=$!
mkdir "$cgroup"
finish() {
  kill "$users"
  echo 1 > "$cgroup/cgroup.kill"
  while grep -q 'populated 1' "$cgroup/cgroup.events"; do sleep 0.1; done
  find "$cgroup" -depth -type d -exec rmdir {} +
}
trap finish EXIT
chown -R "$owner:$owner" "$cgroup"
while [ "$(readlink "/proc/$users/ns/user")" = "$(readlink /proc/self/ns/user)" ]; do sleep 0.01; done
for map in uid_map gid_map; do echo "0 $owner 65536" > "/proc/$users/$map"; done

inside='
  mount --rbind "$0" "$0" && cd "$0"
  mount -t proc proc proc
  mount -t tmpfs -o mode=755 tmpfs sys && mkdir -p sys/fs/cgroup
  mount -t cgroup2 cgroup2 sys/fs/cgroup
  mount -t tmpfs -o mode=755 tmpfs dev
  for name in null zero full random urandom tty; do touch dev/$name && mount --bind /dev/$name dev/$name; done
  mkdir dev/pts dev/shm && mount -t devpts -o ptmxmode=666 devpts dev/pts && ln -s pts/ptmx dev/ptmx && touch dev/console
  pivot_root . old && umount -l /old && mount --make-rshared /
  exec env -i container=test SYSTEMD_UNIT_PATH=/etc/systemd/system SYSTEMD_GENERATOR_PATH=/none /lib/systemd/systemd'
(
  echo "$BASHPID" > "$cgroup/cgroup.procs"
  exec nsenter --user="/proc/$users/ns/user" unshare --mount --pid --uts --ipc --cgroup --fork bash -ec "$inside" "$root"
) &
echo "$!"
disown
cat > /dev/null
