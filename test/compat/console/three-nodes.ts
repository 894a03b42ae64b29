import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { freePort } from '../../harness/ports.js'
import { Program } from '../../harness/program.js'
import { type Defer, OTTLA } from './target.js'

/** Controllers listen 100 above the ports for clients. */
const PORTS = 103
const READY = /^\D*(\d).*schema registry on (\S+); console on (\S+); process (\d+)/gm

/** Runs `ottla cluster`: three processes, each with a registry and a console. */
export async function startThreeNodes(defer: Defer) {
  const { path, remove } = makeTemporaryDirectory()
  defer(remove)
  const port = await freePort(PORTS)
  const args = `cluster --nodes 3 --host 127.0.0.1 --port ${port} --registry 0 --console 0`.split(' ')
  const program = new Program(`console-cluster-${port}`, [process.execPath, OTTLA, ...args, '--data', path])
  defer(() => program.stop())
  await program.until(() => program.output().match(READY)?.length === 3)
  const nodes = [...program.output().matchAll(READY)].map(([, id, registryUrl = '', consoleUrl = '', pid]) => {
    return { id: Number(id), registryUrl, consoleUrl, pid: Number(pid) }
  })
  return { port, nodes: nodes.sort((left, right) => left.id - right.id) }
}
