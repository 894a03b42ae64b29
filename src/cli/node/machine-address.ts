import { networkInterfaces } from 'node:os'

/** The usual names of the interfaces of containers, virtual machines and tunnels, which few other machines reach. */
const VIRTUAL = /^(docker|br-|bridge|veth|virbr|vmnet|vbox|cni|podman|lxc|lxd|u?tun|tap|wg|tailscale)/i
const LINK_LOCAL = /^(169\.254\.|fe80:)/i

/**
 * Returns the address that `--host 0.0.0.0` advertises, in the form that `listeners` uses. Containers and other
 * machines reach this machine there, but not at localhost, and they often cannot resolve its name.
 */
export function machineAddress(allowsIpv6: boolean, interfaces = listInterfaces()): string {
  const usable = Object.entries(interfaces).flatMap(([name, addresses = []]) =>
    addresses
      .filter(({ internal, address }) => !internal && !LINK_LOCAL.test(address))
      .map(({ address }) => ({ address, isIpv6: address.includes(':'), isVirtual: VIRTUAL.test(name) }))
      .filter(({ isIpv6 }) => allowsIpv6 || !isIpv6),
  )
  const [best] = usable.sort((one, other) => +one.isVirtual - +other.isVirtual || +one.isIpv6 - +other.isIpv6)
  if (best === undefined) return 'localhost'
  return best.isIpv6 ? `[${best.address}]` : best.address
}

function listInterfaces(): NodeJS.Dict<readonly { readonly address: string; readonly internal: boolean }[]> {
  try {
    return networkInterfaces()
  } catch {
    // Some sandboxes do not allow listing the network interfaces.
    return {}
  }
}
