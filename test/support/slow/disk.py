#!/usr/bin/env python3
"""A slow block device with a real file system and the real page cache: ext4 on a loop device on a FUSE file.

This process is the FUSE server, and delays each request like a cloud volume. The content of the device is in memory.
disk.ts starts it with the size in MiB, and sends commands as lines of JSON. Each gets one line as its answer.

The process removes everything that it made when its standard input ends. That also happens if its parent is killed.
"""
import contextlib, ctypes, fcntl, json, os, shutil, signal, struct, subprocess, sys, tempfile, threading, time

LOOP_CTL_ADD, LOOP_CTL_REMOVE = 0x4C80, 0x4C81
LOOKUP, FORGET, GETATTR, SETATTR, OPEN, READ, WRITE, RELEASE = 1, 2, 3, 4, 14, 15, 16, 18
STATFS, FLUSH, INIT, INTERRUPT, BATCH_FORGET = 17, 25, 26, 36, 42
ASYNC_READ, BIG_WRITES, ASYNC_DIO, MAX_PAGES = 1, 1 << 5, 1 << 15, 1 << 22
ENOSYS = 38
ROOT_NODE, FILE_NODE = 1, 2
REQUESTS_MAX = 32
# The block queue of a cloud volume.
QUEUE = {'max_sectors_kb': 256, 'nr_requests': REQUESTS_MAX, 'read_ahead_kb': 128}
# A device that was idle may make up for so many seconds of its capacity.
BURST_SECONDS = 0.05


class Throttle:
    """Decides how long each request takes. A limit of 0 means none."""

    def __init__(self):
        self.lock = threading.Lock()
        self.is_running = threading.Event()
        self.is_running.set()
        self.free_at = 0
        self.counts = {'readBytes': 0, 'writtenBytes': 0, 'waiting': 0}
        self.set()

    def set(self, latencyMs=0, megabytesPerSecond=0, iops=0):
        self.latency, self.bytes_per_second, self.iops = latencyMs / 1000, megabytesPerSecond * 1e6, iops

    def wait(self, counter, length):
        with self.lock:
            self.counts['waiting'] += 1
        self.is_running.wait()
        with self.lock:
            now = time.monotonic()
            cost = max(length / self.bytes_per_second if self.bytes_per_second else 0, 1 / self.iops if self.iops else 0)
            self.free_at = max(self.free_at, now - BURST_SECONDS) + cost
            delay = max(0, self.free_at - now) + self.latency
        if delay:
            time.sleep(delay)
        with self.lock:
            self.counts['waiting'] -= 1
            self.counts[counter] += length


def serve(fuse, image, throttle):
    """Answers requests of the kernel for a file system whose only file is the image."""
    size = os.fstat(image).st_size
    buffer = bytearray(2**20 + 4096)

    def attributes(node):
        mode = 0o40700 if node == ROOT_NODE else 0o100600
        return struct.pack('<6Q10I', node, size, size // 512, 0, 0, 0, 0, 0, 0, mode, 1, 0, 0, 0, 4096, 0)

    while True:
        try:
            os.readv(fuse, [buffer])
        except FileNotFoundError:
            continue
        except OSError:
            return
        _, operation, unique, node = struct.unpack_from('<IIQQ', buffer)
        _, offset, length = struct.unpack_from('<QQI', buffer, 40)
        body, error = b'', 0
        if operation in (FORGET, INTERRUPT, BATCH_FORGET):
            continue
        if operation == INIT:
            flags = ASYNC_READ | BIG_WRITES | ASYNC_DIO | MAX_PAGES
            body = struct.pack('<IIIIHHIIHH8I', 7, 31, 0, flags, 128, 128, 2**20, 1, 256, 0, *[0] * 8)
        elif operation == LOOKUP:
            body = struct.pack('<QQQQII', FILE_NODE, 0, 9999, 9999, 0, 0) + attributes(FILE_NODE)
        elif operation in (GETATTR, SETATTR):
            body = struct.pack('<QII', 9999, 0, 0) + attributes(node)
        elif operation == OPEN:
            body = struct.pack('<QII', 0, 0, 0)
        elif operation == STATFS:
            body = bytes(80)
        elif operation == READ:
            throttle.wait('readBytes', length)
            body = os.pread(image, length, offset)
        elif operation == WRITE:
            throttle.wait('writtenBytes', length)
            body = struct.pack('<II', os.pwrite(image, memoryview(buffer)[80 : 80 + length], offset), 0)
        elif operation not in (RELEASE, FLUSH):
            # This includes FSYNC, because the device has no write cache.
            error = -ENOSYS
        with contextlib.suppress(OSError):
            os.writev(fuse, [struct.pack('<IiQ', 16 + len(body), error, unique), body])


def run(*command, **options):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, **options)
    if done.returncode != 0:
        raise OSError(f'{" ".join(command)}: {done.stderr.strip()}')


def patiently(action, *arguments):
    """Repeats an action for ten seconds, because a killed process may still use the disk. Returns whether it worked."""
    for _ in range(200):
        with contextlib.suppress(OSError):
            action(*arguments)
            return True
        time.sleep(0.05)
    return False


def unmount(path):
    if not patiently(run, 'umount', path):
        run('umount', '--lazy', path)


def thaw_if_frozen(path):
    with contextlib.suppress(OSError):
        run('fsfreeze', '--unfreeze', path)


def loop_control(request, number):
    with open('/dev/loop-control') as control:
        return fcntl.ioctl(control, request, number)


def write(path, value):
    with open(path, 'w') as file:
        file.write(str(value))


def create(cleanup, size_mib, throttle):
    """Returns the mounted folder and the number of the loop device. Each step tells `cleanup` how to undo it."""
    folder = tempfile.mkdtemp(prefix='ottla-slow-disk-')
    cleanup.callback(os.rmdir, folder)
    for name in 'fuse', 'disk':
        os.mkdir(f'{folder}/{name}')
        cleanup.callback(os.rmdir, f'{folder}/{name}')
    # Some builds of Python lack os.memfd_create.
    image = ctypes.CDLL(None).memfd_create(b'image', 0)
    os.ftruncate(image, size_mib << 20)
    eager = 'lazy_itable_init=0,lazy_journal_init=1'
    run('mkfs.ext4', '-q', '-m0', '-b4096', '-E', eager, f'/proc/self/fd/{image}', pass_fds=[image])

    fuse = os.open('/dev/fuse', os.O_RDWR)
    options = f'fd={fuse},rootmode=40000,user_id=0,group_id=0'.encode()
    if ctypes.CDLL(None, use_errno=True).mount(b'ottla-slow-disk', f'{folder}/fuse'.encode(), b'fuse', 0, options):
        raise OSError(f'cannot mount a FUSE file system: {os.strerror(ctypes.get_errno())}')
    cleanup.callback(unmount, f'{folder}/fuse')
    for _ in range(REQUESTS_MAX):
        threading.Thread(target=serve, args=(fuse, image, throttle), daemon=True).start()

    # The settings of a loop device outlast its use, so this is a new one.
    number = loop_control(LOOP_CTL_ADD, 1000 + os.getpid() % 1_000_000)
    cleanup.callback(patiently, loop_control, LOOP_CTL_REMOVE, number)
    device = f'/dev/loop{number}'
    if not os.path.exists(device):
        with open(f'/sys/block/loop{number}/dev') as file:
            os.mknod(device, 0o60600, os.makedev(*map(int, file.read().split(':'))))
        cleanup.callback(os.unlink, device)
    run('losetup', '--direct-io=on', device, f'{folder}/fuse/device')
    cleanup.callback(run, 'losetup', '--detach', device)
    for name, value in QUEUE.items():
        write(f'/sys/block/loop{number}/queue/{name}', value)
    run('mount', device, f'{folder}/disk')
    cleanup.callback(unmount, f'{folder}/disk')
    os.rmdir(f'{folder}/disk/lost+found')
    cleanup.callback(thaw_if_frozen, f'{folder}/disk')
    cleanup.callback(throttle.set)
    cleanup.callback(throttle.is_running.set)
    return f'{folder}/disk', number


def evict(path, prefix):
    run('sync', '--file-system', path)
    for folder, _, names in os.walk(path):
        for name in names if os.path.basename(folder).startswith(prefix) else []:
            with contextlib.suppress(FileNotFoundError), open(f'{folder}/{name}') as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def limit_dirty(number, mib):
    write(f'/sys/block/loop{number}/bdi/strict_limit', 1)
    write(f'/sys/block/loop{number}/bdi/max_bytes', mib << 20)


def answer(**values):
    with contextlib.suppress(BrokenPipeError):
        os.write(1, f'{json.dumps(values)}\n'.encode())


def main():
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda *_: sys.exit(1))
    throttle = Throttle()
    with contextlib.ExitStack() as cleanup:
        try:
            for program in 'mkfs.ext4', 'losetup':
                if shutil.which(program) is None:
                    raise OSError(f'{program} is not installed')
            path, number = create(cleanup, int(sys.argv[1]), throttle)
        except OSError as error:
            return answer(error=str(error))
        answer(result=path)
        commands = {
            'throttle': throttle.set,
            'stall': throttle.is_running.clear,
            'resume': throttle.is_running.set,
            'freeze': lambda: run('fsfreeze', '--freeze', path),
            'thaw': lambda: run('fsfreeze', '--unfreeze', path),
            'counts': lambda: throttle.counts,
            'evict': lambda prefix: evict(path, prefix),
            'limitDirty': lambda mib: limit_dirty(number, mib),
        }
        for line in sys.stdin:
            name, arguments = json.loads(line)
            try:
                answer(result=commands[name](**arguments))
            except OSError as error:
                answer(error=str(error))


main()
