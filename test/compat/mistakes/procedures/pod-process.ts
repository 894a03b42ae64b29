/**
 * The `ottla` command in a pod without Kubernetes. All pods use the same ports, so each gets a loopback address of its
 * own, and this process resolves the names of pods itself.
 *
 * POD_FOLDER has the pod's files, and the folder above it those of all pods that exist. POD_NETWORK is such as 127.80.1.
 */
import dns from 'node:dns'
import { existsSync } from 'node:fs'
import { createRequire, syncBuiltinESMExports } from 'node:module'
import { isIP, type ListenOptions, Server, Socket } from 'node:net'
import { join } from 'node:path'

const { POD_FOLDER = '', POD_NETWORK, POD_NAME = '', POD_SCRIPT = '' } = process.env
const addressOfPod = (name: string) => `${POD_NETWORK}.${Number(/\d+$/.exec(name)?.[0] ?? 99) + 1}`
const ownAddress = addressOfPod(POD_NAME)

async function lookUp(host: string, options?: dns.LookupOptions) {
  const name = host.split('.')[0]!
  if (!isIP(host) && !name.endsWith('-headless') && !existsSync(join(POD_FOLDER, '..', name))) {
    throw Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' })
  }
  const found = { address: isIP(host) ? host : addressOfPod(name), family: 4 }
  return options?.all ? [found] : found
}

Object.assign(dns.promises, { lookup: lookUp })
Object.assign(dns, {
  lookup(host: string, ...rest: unknown[]) {
    const done = rest.pop() as (error: unknown, ...result: unknown[]) => void
    lookUp(host, rest[0] as dns.LookupOptions).then(
      found => (Array.isArray(found) ? done(null, found) : done(null, found.address, found.family)),
      done,
    )
  },
})
syncBuiltinESMExports()

const { listen } = Server.prototype
Object.assign(Server.prototype, {
  listen(this: Server, options: ListenOptions, ...rest: unknown[]) {
    return Reflect.apply(listen, this, [{ ...options, host: ownAddress }, ...rest])
  },
})
const { connect } = Socket.prototype
Object.assign(Socket.prototype, {
  connect(this: Socket, ...args: unknown[]) {
    const options = args.flat()[0] as { host?: string }
    if (options.host === '127.0.0.1') options.host = ownAddress
    return Reflect.apply(connect, this, args)
  },
})

const [command, step = ''] = process.argv.slice(2)
if (command === 'pod') {
  const { runStep } = await import('#src/cli/container/pod/run-step.js')
  const { Pod } = await import('#src/cli/container/pod/settings.js')
  process.exitCode = await runStep(step, new Pod(join(POD_FOLDER, 'mounts'), POD_FOLDER))
} else createRequire(import.meta.url)(POD_SCRIPT)
