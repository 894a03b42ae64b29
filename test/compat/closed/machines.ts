/** Two network namespaces with a link between them: Ottla's machine and a stranger's. Neither reaches the host. */
import type { SuiteContext } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'

/** The addresses of Ottla's machine, from the ranges for documentation. */
export const ADDRESSES = ['192.0.2.1', '2001:db8::1'] as const
export const LOOPBACK = ['127.0.0.1', '::1'] as const

/** Prints each of its arguments, HOST/PORT, that accepts a connection. Only a refusal counts as closed. */
const KNOCK = `
  for place; do
    if answer=$(timeout 10 bash -c ": <> /dev/tcp/$place" 2>&1); then echo "$place"
    elif [[ $answer != *refused* ]]; then echo "$place: $answer" >&2; exit 1; fi
  done`

export interface Socket {
  readonly host: string
  readonly port: number
}

export class Machine {
  readonly pid: number

  /** `unshare` is the command that creates the namespaces. They last until the context ends. */
  static async create(context: SuiteContext, unshare: readonly string[]): Promise<Machine> {
    const holder = new Program('namespace', [...unshare, 'sh', '-ec', 'ip link set lo up; echo created; exec cat'])
    context.defer(() => holder.stop('SIGKILL'))
    await holder.until(() => holder.output().includes('created'))
    return new Machine(holder.pid)
  }

  private constructor(pid: number) {
    this.pid = pid
  }

  /** Returns the command line that runs a command on this machine. */
  inside(...command: string[]): string[] {
    return ['nsenter', '--target', String(this.pid), '--user', '--preserve-credentials', '--net', ...command]
  }

  async shell(script: string, ...args: string[]): Promise<string[]> {
    const [file, ...rest] = this.inside('bash', '-ec', script, 'bash', ...args)
    return (await runOrThrow(file!, rest, { env: { LC_ALL: 'C' } })).stdout.split('\n').filter(line => line !== '')
  }

  /** Lists all TCP and UDP sockets that wait for others. */
  async listening(): Promise<Socket[]> {
    return (await this.shell('ss --no-header --listening --numeric --tcp --udp')).map(line => {
      const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(line.split(/\s+/)[4]!)!
      return { host: host!, port: Number(port) }
    })
  }

  /** Returns the sockets to which a program on this machine can connect. */
  async reached(sockets: readonly Socket[]): Promise<Socket[]> {
    const placeOf = ({ host, port }: Socket) => `${host}/${port}`
    const open = await this.shell(KNOCK, ...sockets.map(placeOf))
    return sockets.filter(socket => open.includes(placeOf(socket)))
  }
}

export async function createMachines(context: SuiteContext): Promise<{ own: Machine; stranger: Machine }> {
  const own = await Machine.create(context, ['unshare', '--user', '--map-root-user', '--net'])
  const stranger = await Machine.create(context, own.inside('unshare', '--net'))
  await own.shell(`ip link add eth0 type veth peer name eth0 netns ${stranger.pid}`)
  for (const [index, machine] of [own, stranger].entries()) {
    await machine.shell(`
      ip address add 192.0.2.${index + 1}/24 dev eth0
      ip address add 2001:db8::${index + 1}/64 dev eth0 nodad
      ip link set eth0 up`)
  }
  return { own, stranger }
}
