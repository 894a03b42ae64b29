/** A machine with a real systemd, in private namespaces. It needs root, user namespaces and a cgroup v2 hierarchy. */

import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { eventually } from '../../support/wait.js'

const TARGETS = ['default', 'sysinit', 'basic', 'multi-user', 'timers', 'shutdown']
const FILES = {
  passwd: 'root:x:0:0::/root:/bin/bash\n',
  group: 'root:x:0:\n',
  hosts: `127.0.0.1 localhost\n${[1, 2, 3, 4].map(id => `127.0.0.1${id} kafka-${id}\n`).join('')}`,
  'os-release': 'ID=test\n',
  'login.defs': '',
  'pam.d/runuser': 'auth sufficient pam_rootok.so\nsession required pam_permit.so\n',
  ...Object.fromEntries(TARGETS.map(name => [`systemd/system/${name}.target`, '[Unit]\nDefaultDependencies=no\n'])),
  // The machine has no journal.
  'systemd/system/service.d/log.conf': '[Service]\nStandardOutput=append:/var/log/%N.log\n',
}
const ENVIRONMENT = [
  'PATH=/usr/local/bin:/usr/bin:/usr/sbin',
  'HOME=/root',
  'SHELL=/bin/bash',
  'npm_config_prefix=/usr/local',
  'npm_config_offline=true',
  'OTTLA_BOOTSTRAP_SERVER=kafka-1:9092,kafka-2:9092,kafka-3:9092',
]
const COMMAND_MS_MAX = 300_000

export interface Machine {
  readonly id: number
  /** Runs commands as its root, and resolves with their output. Rejects if the last one or any before it fails. */
  shell(commands: string): Promise<string>
  /** The same on a terminal, where the answer to each question is yes. */
  type(commands: string): Promise<string>
  write(path: string, text: string): Promise<string>
  /** Pulls the plug. Its disks are gone. */
  destroy(): Promise<void>
}

export interface Place {
  /** The machine's network namespace. */
  readonly network: string
  /** The content of /etc/hosts. By default all machines share a network, and have addresses on loopback. */
  readonly hosts?: string
  /** Folders and files that they can read, by their paths in the machines. */
  readonly shared: Readonly<Record<string, string>>
}

export async function bootMachine(id: number, { network, shared, hosts = FILES.hosts }: Place): Promise<Machine> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-systemd-'))
  chmodSync(folder, 0o755)
  for (const [name, text] of Object.entries({ ...FILES, hosts })) {
    mkdirSync(dirname(join(folder, 'etc', name)), { recursive: true })
    writeFileSync(join(folder, 'etc', name), text)
  }
  // The cgroup is below that of this process, so that its limits still apply.
  const hierarchy = existsSync('/sys/fs/cgroup/unified') ? '/sys/fs/cgroup/unified' : '/sys/fs/cgroup'
  const cgroup = join(hierarchy, /^0::(.*)/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))![1]!, basename(folder))
  const mounts = Object.entries(shared).map(([place, source]) => `${source}=${place}`)
  const script = ['bash', 'test/compat/operations/boot.sh', folder, cgroup, process.execPath, ...mounts]
  const child = spawn('nsenter', [`--net=${network}`, 'unshare', '--mount', ...script], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const ended = once(child, 'exit')
  const destroy = async () => {
    child.stdin.end()
    await ended
    rmSync(folder, { recursive: true, force: true })
  }
  try {
    const [line] = await Promise.race([once(child.stdout, 'data'), ended.then(() => assert.fail('boot.sh has failed'))])
    const parent = Number.parseInt(String(line), 10)
    const start = (commands: string, ...program: string[]) => {
      const first = readFileSync(`/proc/${parent}/task/${parent}/children`, 'utf8').trim()
      assert.equal(readFileSync(`/proc/${first}/comm`, 'utf8'), 'systemd\n')
      const enter = [`--net=${network}`, 'nsenter', '--target', first, '--user', '--mount', '--pid', '--uts', '--ipc']
      const variables = [...ENVIRONMENT, `NODE=${id}`, `COMMANDS=cd; ${commands}`]
      return spawn('nsenter', [...enter, 'env', '-i', ...variables, ...program], { timeout: COMMAND_MS_MAX })
    }
    const bash = 'bash -euo pipefail -c "$COMMANDS"'
    const shell = async (commands: string, input = '') => {
      const started = start(commands, 'sh', '-c', bash)
      started.stdin.on('error', () => {}).end(input)
      return outputOf(started, `machine ${id}: ${commands}`)
    }
    const type = async (commands: string) => {
      const started = start(commands, 'script', '--quiet', '--return', '--command', bash, '/dev/null')
      started.stdout.on('data', text => String(text).includes('[y/N]') && started.stdin.write('y\n'))
      return outputOf(started, `machine ${id}: ${commands}`)
    }
    await eventually(() => shell('systemctl is-active default.target'), 60_000)
    return { id, shell, type, write: (path, text) => shell(`cat > ${path}`, text), destroy }
  } catch (error) {
    await destroy()
    throw error
  }
}

async function outputOf(child: ChildProcess, name: string): Promise<string> {
  let output = ''
  for (const stream of [child.stdout!, child.stderr!]) stream.on('data', text => (output += text))
  const [status] = await once(child, 'close')
  if (status !== 0) throw new Error(`${name}\nended with ${status}:\n${output.slice(-4000)}`)
  return output
}
