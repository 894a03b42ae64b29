import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { condaPackages, succeeds, systemPackages } from '../../cache.js'
import { versions } from '../../versions.js'

/** Where Debian installs the plugins for the pod network. */
export const CNI_PLUGINS = '/usr/lib/cni'
/** A static program that waits and reaps orphans: process 1 of the rig, and the pause container of each pod. */
export const INIT = '/usr/bin/catatonit'
export const KCAT = '/usr/bin/kcat'
export const CURL = '/usr/bin/curl'

/** Installs Kubernetes, Helm and a container runtime. Returns the folder of the programs that are not in the PATH. */
export async function installPrograms(): Promise<string> {
  await systemPackages([
    { packages: ['containerd'], present: () => succeeds('containerd', ['--version']) },
    { packages: ['runc'], present: () => succeeds('runc', ['--version']) },
    { packages: ['containernetworking-plugins'], present: async () => existsSync(join(CNI_PLUGINS, 'bridge')) },
    { packages: ['iptables'], present: () => succeeds('iptables', ['--version']) },
    { packages: ['iproute2'], present: () => succeeds('ip', ['-V']) },
    { packages: ['catatonit'], present: async () => existsSync(INIT) },
    { packages: ['kcat'], present: async () => existsSync(KCAT) },
    { packages: ['curl'], present: async () => existsSync(CURL) },
  ])
  return condaPackages('kubernetes', {
    'kubernetes-server': versions.kubernetes,
    'kubernetes-node': versions.kubernetes,
    'kubernetes-client': versions.kubernetes,
    'kubernetes-helm': versions.helm,
    etcd: versions.etcd,
    coredns: versions.coredns,
  })
}
