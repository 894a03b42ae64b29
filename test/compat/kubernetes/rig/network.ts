import { runOrThrow } from '../../../harness/process.js'
import { CONTROL_ADDRESS, POD_RANGE, type Worker, workers } from './layout.js'

/** Creates a network namespace for each worker, and the bridge between them that layout.ts shows. */
export async function createNetwork(): Promise<void> {
  // `ip netns` keeps its names in /run, which must not be that of the machine.
  await runOrThrow('mount', ['-t', 'tmpfs', 'tmpfs', '/run'])
  await ip([], ['link set lo up', 'link add lan type bridge', `address add ${CONTROL_ADDRESS}/24 dev lan`])
  await ip([], ['link set lan up'])
  for (const worker of workers) await connect(worker)
}

async function connect({ name, address, podRange }: Worker): Promise<void> {
  const link = [`link add ${name} type veth peer name eth0 netns ${name}`, `link set ${name} master lan up`]
  await ip([], [`netns add ${name}`, ...link])
  const others = workers.filter(other => other.name !== name)
  const routes = others.map(other => `route add ${other.podRange} via ${other.address}`)
  const addresses = ['link set lo up', `address add ${address}/24 dev eth0`, 'link set eth0 up']
  await ip(['-netns', name], [...addresses, `route add default via ${CONTROL_ADDRESS}`, ...routes])
  // Pods reach the API server with the address of their worker, because it has no route back to them.
  const masquerade = ['-t', 'nat', '-A', 'POSTROUTING', '-s', podRange, '!', '-d', POD_RANGE, '-j', 'MASQUERADE']
  await runOrThrow('nsenter', [`--net=/run/netns/${name}`, 'iptables', ...masquerade])
}

async function ip(options: readonly string[], commands: readonly string[]): Promise<void> {
  await runOrThrow('ip', [...options, '-batch', '-'], { input: `${commands.join('\n')}\n` })
}
