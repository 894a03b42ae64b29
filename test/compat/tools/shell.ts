import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { check } from '../../harness/checks.js'
import { outputOf } from '../../harness/process.js'
import { eventually } from '../../support/wait.js'
import { TOPIC, type ToolCluster } from './checks.js'

/** Checks metadata-shell with the latest snapshot of a node. */
export async function shellChecks(checks: ToolCluster): Promise<void> {
  const shell = async (file: string, ...command: string[]): Promise<string> => {
    return outputOf(
      `metadata-shell ${command.join(' ')}`,
      await checks.tools().runAsIs('metadata-shell', ['--snapshot', file, ...command]),
    )
  }
  for (const { name, data } of checks.cluster.brokers) {
    await check(checks, `metadata-shell: reads a snapshot of ${name}`, async () => {
      const directory = join(data, '__cluster_metadata-0')
      const snapshots = readdirSync(directory).filter(file => file.endsWith('.checkpoint') && !/^0+-/.test(file))
      const file = join(directory, snapshots.sort().at(-1) ?? 'none')
      const paths = ['cluster/brokers/1', 'cluster/controllers/3', `topics/byName/${TOPIC}/5`, 'configs/TOPIC']
      // On a busy machine, the shell may run its command before it has loaded the file.
      await eventually(async () => {
        const found = await shell(file, 'find', '/image')
        for (const path of paths) assert.match(found, new RegExp(`^/image/${path}`, 'm'))
      })
      await eventually(async () => {
        assert.match(await shell(file, 'cat', `/image/topics/byName/${TOPIC}/0`), /replicas/)
      })
      await eventually(async () => {
        assert.match(await shell(file, 'cat', '/image/features/metadataVersion'), /4\.3-IV0/)
      })
    })
  }
}
