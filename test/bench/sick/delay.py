"""Creates the TUN device `delay`, which returns each packet after argv[1] milliseconds. Not every kernel has netem."""

import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000

delay_seconds = int(sys.argv[1]) / 1000
device = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"delay", IFF_TUN | IFF_NO_PI))
print("ready", flush=True)

packets = collections.deque()
while True:
    timeout = max(0, packets[0][0] - time.monotonic()) if packets else None
    if select.select([device], [], [], timeout)[0]:
        packets.append((time.monotonic() + delay_seconds, os.read(device, 65536)))
    while packets and packets[0][0] <= time.monotonic():
        os.write(device, packets.popleft()[1])
