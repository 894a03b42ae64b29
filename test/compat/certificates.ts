import { BUILT_OTTLA } from '../harness/node.js'
import { runOrThrow } from '../harness/process.js'

/** Runs `ottla certificates`. The certificates of the nodes are valid for this machine. */
export async function createCertificates(
  folder: string,
  nodes: readonly string[],
  clients: readonly string[],
): Promise<void> {
  await runOrThrow(process.execPath, [
    BUILT_OTTLA,
    ...['certificates', '--out', folder],
    ...nodes.flatMap(name => ['--node', `${name}=localhost,127.0.0.1`]),
    ...clients.flatMap(name => ['--client', name]),
  ])
}
