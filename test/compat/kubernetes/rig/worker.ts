import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { logPath } from '../../../harness/folders.js'
import { runOrThrow } from '../../../harness/process.js'
import { eventually } from '../../../support/wait.js'
import { type Cgroup, enterCommands, mountCommands } from './cgroups.js'
import { flags, startDaemon } from './daemon.js'
import { PAUSE_IMAGE } from './images.js'
import { DNS_ADDRESS, filesOf, POD_RANGE, type Worker } from './layout.js'
import { CNI_PLUGINS } from './programs.js'

/** The settings of the whole kernel that the kubelet insists on. It reads them from stand-in files. */
const KERNEL_SETTINGS = {
  'vm/overcommit_memory': 1,
  'vm/panic_on_oom': 0,
  'kernel/panic': 10,
  'kernel/panic_on_oops': 1,
  'kernel/keys/root_maxkeys': 1_000_000,
  'kernel/keys/root_maxbytes': 25_000_000,
}

/** Starts containerd, the kubelet and kube-proxy in the namespaces of a worker. Resolves when images can be imported. */
export async function startWorker(folder: string, cgroups: readonly Cgroup[], worker: Worker): Promise<void> {
  const { kubeconfig, socket } = filesOf(folder)
  const home = join(folder, worker.name)
  for (const name of ['lib', 'log', 'cni']) mkdirSync(join(home, name), { recursive: true })
  const write = (name: string, text: string) => {
    writeFileSync(join(home, name), text)
    return join(home, name)
  }
  write('cni/pods.conflist', JSON.stringify(podNetwork(worker)))
  const runtime = { config: write('containerd.toml', containerdConfig(home, socket(worker))) }
  const kubelet = {
    kubeconfig,
    config: write('kubelet.json', JSON.stringify(kubeletConfig(socket(worker)))),
    'node-ip': worker.address,
    'node-labels': `topology.kubernetes.io/zone=${worker.zone}`,
  }
  const proxy = { config: write('kube-proxy.json', JSON.stringify(proxyConfig(kubeconfig))) }
  const start = (program: string, values: Record<string, string>) => {
    const words = [program, ...flags(values)].map(word => `'${word}'`)
    return `${words.join(' ')} > '${logPath(`kubernetes/${worker.name}-${program}`)}' 2>&1 &`
  }
  const inside = [
    `hostname ${worker.name}`,
    ...protectMachine(home),
    ...mountCommands(cgroups),
    // Mounts for pods must propagate within the worker. These peer groups are new, so nothing propagates out of it.
    'mount --make-rshared /',
    start('containerd', runtime),
    `until ctr --address '${socket(worker)}' version; do sleep 0.2; done`,
    start('kubelet', kubelet),
    start('kube-proxy', proxy),
    'wait -n',
  ]
  const unshare = `nsenter --net=/run/netns/${worker.name} unshare --mount --uts --ipc --cgroup`
  const outside = [...enterCommands(cgroups, worker), `exec ${unshare} bash -e '${write('start', inside.join('\n'))}'`]
  startDaemon(worker.name, 'bash', ['-e', '-c', outside.join('\n')])
  await eventually(() => runOrThrow('ctr', ['--address', socket(worker), 'version']), 120_000)
}

/** Shell commands after which a worker has its own state, and can change only the kernel settings of its own network. */
function protectMachine(home: string): string[] {
  const standIns = Object.entries(KERNEL_SETTINGS).flatMap(([name, value], index) => [
    `echo ${value} > /run/setting-${index}`,
    `mount --bind /run/setting-${index} /proc/sys/${name}`,
  ])
  return [
    'mount -t tmpfs tmpfs /run',
    `mount --bind '${home}/lib' /var/lib`,
    `mount --bind '${home}/log' /var/log`,
    'mount --bind /proc/sys/net /proc/sys/net',
    'mount --rbind /proc/sys /proc/sys',
    'mount -o remount,bind,ro /proc/sys',
    ...standIns,
    'umount --recursive /sys',
    'mount -t sysfs -o ro sysfs /sys',
  ]
}

/** No process asks for a lower OOM score than the rig has: pods must not push other programs out of the machine. */
function containerdConfig(home: string, socket: string): string {
  return `version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[grpc]
address = "${socket}"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${PAUSE_IMAGE}"
restrict_oom_score_adj = true
disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "${CNI_PLUGINS}"
conf_dir = "${home}/cni"
`
}

function podNetwork({ podRange }: Worker): object {
  const ipam = { type: 'host-local', subnet: podRange }
  const bridge = { type: 'bridge', bridge: 'pods', isDefaultGateway: true, hairpinMode: true, ipam }
  return { cniVersion: '1.0.0', name: 'pods', plugins: [bridge] }
}

function kubeletConfig(socket: string): object {
  return {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    containerRuntimeEndpoint: `unix://${socket}`,
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    clusterDNS: [DNS_ADDRESS],
    clusterDomain: 'cluster.local',
    resolvConf: '',
    // Fail instead of changing a setting of the kernel that has no stand-in.
    protectKernelDefaults: true,
    oomScoreAdj: 0,
    failSwapOn: false,
    volumePluginDir: '/var/lib/kubelet/volume-plugins',
    // The disk is that of the machine. If it is nearly full, the kubelet must not remove pods or images.
    evictionHard: { 'memory.available': '100Mi' },
    imageGCHighThresholdPercent: 100,
  }
}

function proxyConfig(kubeconfig: string): object {
  return {
    apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
    kind: 'KubeProxyConfiguration',
    clientConnection: { kubeconfig },
    mode: 'iptables',
    clusterCIDR: POD_RANGE,
    oomScoreAdj: 0,
    // Zero leaves the size of the connection table alone, which belongs to the whole kernel.
    conntrack: { maxPerCore: 0 },
  }
}
