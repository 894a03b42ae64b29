/*
 * The network of the rig. It has no link to the network of the machine, so its addresses and ports are always free.
 *
 *     control plane and checks: 10.77.0.1, without a route to pods or Services, like a client outside a cluster
 *          |
 *     -----+-------------+-------------------+--------------------+
 *                   node-a 10.77.0.11    node-b 10.77.0.12    node-c 10.77.0.13
 *                   pods 10.244.1.0/24   pods 10.244.2.0/24   pods 10.244.3.0/24
 */
import { join } from 'node:path'

export const CONTROL_ADDRESS = '10.77.0.1'
export const API_SERVER = `https://${CONTROL_ADDRESS}:6443`
export const POD_RANGE = '10.244.0.0/16'
export const SERVICE_RANGE = '10.96.0.0/16'
export const DNS_ADDRESS = '10.96.0.10'

/** A node of Kubernetes. */
export interface Worker {
  readonly name: string
  readonly zone: string
  readonly address: string
  readonly podRange: string
}

export const workers: readonly Worker[] = ['a', 'b', 'c'].map((letter, index) => ({
  name: `node-${letter}`,
  zone: `zone-${letter}`,
  address: `10.77.0.${11 + index}`,
  podRange: `10.244.${1 + index}.0/24`,
}))

/** The files of a rig, which are all in one temporary folder. */
export function filesOf(folder: string) {
  return {
    kubeconfig: join(folder, 'kubeconfig'),
    /** The images as archives. */
    images: join(folder, 'images'),
    socket: (worker: Worker) => join(folder, worker.name, 'containerd.sock'),
  }
}
