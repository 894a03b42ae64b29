import { chmodSync } from 'node:fs'
import { resolve } from 'node:path'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { bootMachine, type Machine } from '../operations/machine.js'
import { mountDisk, pack } from '../operations/site.js'

/** The administrator works on `vault`, which keeps the backups too. */
export const HOSTS = ['vault', 'kafka-1', 'kafka-2', 'kafka-3', 'kafka-4'] as const
export type Host = (typeof HOSTS)[number]

const addressOf = (host: Host) => `10.9.0.${10 + HOSTS.indexOf(host)}`

/** Machines with systemd and Ottla, each in a network namespace of its own. A bridge joins them, and nothing else. */
export async function bootHosts(
  context: SuiteContext,
  shared: Readonly<Record<string, string>>,
): Promise<Record<Host, Machine>> {
  const packages = temporaryFolder(context, 'packages')
  chmodSync(packages, 0o755)
  await pack(packages)
  const newNetwork = async (name: string) => {
    const holder = new Program(`network-${name}`, [
      'unshare',
      '--net',
      'sh',
      '-c',
      'ip link set lo up && echo up && exec cat',
    ])
    context.defer(() => holder.stop('SIGKILL'))
    await holder.until(() => holder.output() === 'up\n')
    const path = `/proc/${holder.pid}/ns/net`
    return {
      pid: holder.pid,
      path,
      run: (commands: string) => runOrThrow('nsenter', [`--net=${path}`, 'sh', '-ec', commands]),
    }
  }
  const hub = await newNetwork('hub')
  await hub.run('ip link add hub type bridge; ip link set hub up')

  const boot = async (host: Host, id: number) => {
    const network = await newNetwork(host)
    await hub.run(
      `ip link add port${id} type veth peer name eth0 netns ${network.pid}; ip link set port${id} master hub up`,
    )
    await network.run(`ip address add ${addressOf(host)}/24 dev eth0; ip link set eth0 up`)
    // As on Debian, a machine's own name leads to loopback there.
    const hosts = HOSTS.map(name => `${name === host ? '127.0.1.1' : addressOf(name)} ${name}\n`).join('')
    const all = { ...shared, '/opt/packages': packages, '/node_modules': resolve('node_modules') }
    const machine = await bootMachine(id, {
      network: network.path,
      shared: all,
      hosts: `127.0.0.1 localhost\n${hosts}`,
    })
    context.defer(machine.destroy)
    await machine.shell(
      `cp /opt/packages/old.tgz ottla.tgz; npm install --global ./ottla.tgz; ${mountDisk('/var/lib/ottla')}`,
    )
    // Here a profile names the cluster.
    const [shell, type] = [machine.shell, machine.type].map(
      run => (commands: string) => run(`unset OTTLA_BOOTSTRAP_SERVER\n${commands}`),
    )
    return [host, { ...machine, shell: shell!, type: type! }] as const
  }
  return Object.fromEntries(await Promise.all(HOSTS.map(boot))) as Record<Host, Machine>
}

/** Types a block on the administrator's machine. The machines have no SSH server, so this plays `scp` and `ssh`. */
export async function typeBlock(machines: Record<Host, Machine>, block: string): Promise<string> {
  let output = ''
  for (const line of block.trim().split('\n')) {
    const [, path, target] = /^scp (?:-r )?(\S+) (\S+):$/.exec(line) ?? []
    const [, hasTerminal, host = 'vault', command = line] = /^ssh (-t )?(\S+) sudo (.*)$/.exec(line) ?? [line, '-t']
    if (path !== undefined) {
      await machines[target as Host].write(
        'copy',
        await machines.vault.shell(`tar -C $(dirname ${path}) -c $(basename ${path}) | base64`),
      )
      await machines[target as Host].shell('base64 -d copy | tar -x; rm copy')
    } else output += await machines[host as Host][hasTerminal ? 'type' : 'shell'](command)
  }
  return output
}
