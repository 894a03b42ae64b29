import assert from 'node:assert/strict'
import { join, resolve } from 'node:path'
import { isListening } from '../../harness/ports.js'
import { readComposeServices } from '../../support/system/compose-file.js'
import { followPage } from '../packed/follow.js'
import type { Project } from '../packed/project.js'
import { assertPortsAreFree, Terminal } from '../packed/terminal.js'

/**
 * Follows the Compose example with a plain process in place of its container. The process runs the command of the
 * image with the variables of the service, but listens on loopback and has its volumes in the project's folder.
 */
export async function followWithoutDocker(page: string, project: Project): Promise<void> {
  const service = readComposeServices(join(project.folder, 'compose.yaml')).kafka!
  const mounts = service.volumes.map(volume => volume.split(':'))
  const toLocal = (value: string): string => {
    if (!value.startsWith('/')) return value.replaceAll('0.0.0.0', '127.0.0.1').replace('//kafka:', '//localhost:')
    const [source] = mounts.find(([, target]) => target === value) ?? assert.fail(`no volume is mounted at ${value}`)
    return join(project.folder, source!)
  }
  const variables = Object.entries(service.environment).map(([name, value]) => [name, toLocal(String(value))])
  const container = { ...project, env: { ...project.env, ...Object.fromEntries(variables) } }
  const ports = service.ports!.map(mapping => Number(mapping.split(':').at(-1)))
  const ottla = `node '${resolve('dist/bundle/main.cjs')}'`

  await assertPortsAreFree(ports)
  const node = new Terminal(`${ottla} docker-start`, container)
  try {
    await node.until(() => node.output.includes('ready in'))
    const health = new Terminal(service.healthcheck.test.join(' ').replace('CMD ottla', ottla), container)
    assert.equal(await health.ended, 0, health.output)
    for (const port of ports) assert.ok(await isListening(port), `nothing listens on the published port ${port}`)
    await followPage(page.replaceAll('docker compose exec kafka ottla', ottla), container)
    await node.interrupt()
  } finally {
    await node.close()
  }
}
