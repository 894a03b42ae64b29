/**
 * A private network. Each node has a network namespace, and the clients share one. A router in a further namespace
 * connects them, and its firewall makes the faults. Packets are dropped there, because a sender would notice a drop in
 * its own namespace. Nothing is connected to the host's network.
 */
import { execFileSync, spawnSync } from 'node:child_process'

/** The host number of the clients. The host number of a node is its id. */
export const CLIENT_HOST = 0
export const PORTS = { clients: 9092, controllers: 9093, brokers: 9094 } as const
/** A connection leaves the firewall's set `active` after this time without a packet. */
export const IDLE_SECONDS = 5

const FIREWALL = `table ip bench {
  set active { typeof ct id; flags dynamic, timeout; timeout ${IDLE_SECONDS}s; size 65535; }
  chain faults { type filter hook forward priority 0; }
  chain activity { type filter hook forward priority 10; update @active { ct id }; }
}`

type Place = number | 'router'

export function ipOf(host: number): string {
  return `10.72.${host}.2`
}

/** Says what this machine lacks for a `PrivateNetwork`, or returns null. */
export function whyNoNamespaces(): string | null {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'network namespaces need Linux and root'
  return spawnSync('unshare', ['--net', '--mount', 'true']).status === 0 ? null : 'root may not create namespaces here'
}

export class PrivateNetwork {
  readonly #name: string
  readonly #created: string[] = []

  /** `name` is the prefix of the namespaces. They may have been created by another process. */
  constructor(name: string) {
    this.#name = name
  }

  create(nodes: number): void {
    this.#addNamespace('router')
    const settings = ['ip_forward=1', 'conf.all.rp_filter=0', 'conf.default.rp_filter=0']
    this.#run('router', ['sysctl', '-q', ...settings.map(setting => `net.ipv4.${setting}`)])
    this.#run('router', ['nft', FIREWALL])

    for (let host = CLIENT_HOST; host <= nodes; host++) {
      const [link, gateway] = [`host${host}`, `10.72.${host}.1`]
      this.#addNamespace(host)
      this.configure('router', [
        `link add ${link} type veth peer name eth0 netns ${this.#name}-${host}`,
        `address add ${gateway}/24 dev ${link}`,
        `link set ${link} up`,
      ])
      this.configure(host, [
        `address add ${ipOf(host)}/24 dev eth0`,
        'link set lo up',
        'link set eth0 up',
        `route add 10.72.0.0/16 via ${gateway}`,
      ])
    }
  }

  remove(): void {
    for (const namespace of this.#created.splice(0)) spawnSync('ip', ['netns', 'delete', namespace])
  }

  /** Returns a command line that runs `command` in a namespace, without an additional process. */
  inside(place: Place, command: readonly string[]): string[] {
    return ['nsenter', `--net=/run/netns/${this.#name}-${place}`, ...command]
  }

  /** Replaces the nftables rules of the router atomically. */
  setRules(rules: readonly string[]): void {
    const lines = ['flush chain ip bench faults', ...rules.map(rule => `add rule ip bench faults ${rule}`)]
    this.#run('router', ['nft', lines.join('; ')])
  }

  /** Limits the rate at which a host sends, or lifts that limit if the rate is null. */
  limitRate(host: number, megabitsPerSecond: number | null): void {
    const bucket = `tbf rate ${megabitsPerSecond}mbit burst 64kb latency 400ms`
    this.#run(
      host,
      ['tc', '-batch', '-'],
      `qdisc replace dev eth0 root ${megabitsPerSecond === null ? 'pfifo' : bucket}`,
    )
  }

  /** Runs subcommands of `ip` in a namespace. */
  configure(place: Place, commands: readonly string[]): void {
    this.#run(place, ['ip', '-batch', '-'], commands.join('\n'))
  }

  #addNamespace(place: Place): void {
    execFileSync('ip', ['netns', 'add', `${this.#name}-${place}`])
    this.#created.push(`${this.#name}-${place}`)
  }

  #run(place: Place, command: readonly string[], input?: string): void {
    const [file, ...args] = this.inside(place, command)
    execFileSync(file!, args, input === undefined ? {} : { input: `${input}\n` })
  }
}
