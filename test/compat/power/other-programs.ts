/** An earlier release and Apache Kafka do not know the journal. They open a log directory before Ottla does. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { check, part, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import type { TestNode } from '../../harness/node.js'
import { runOrThrow } from '../../harness/process.js'
import { TopicLedger } from './ledger.js'
import { type Setting, Site } from './site.js'
import { Volume } from './volume.js'

const RECORDS = 20
const BYTES = 100

export interface OtherProgram {
  readonly name: string
  /** Changes what the node runs from its next start on. */
  readonly as: Partial<Pick<TestNode, 'kind' | 'script'>>
}

export async function checkOtherProgram(parent: SuiteContext, other: OtherProgram, setting: Setting): Promise<void> {
  const scenario = (name: string, body: (site: Site, ledger: TopicLedger) => Promise<unknown>) =>
    part(parent, '', context =>
      check(context, name, async () => {
        const volume = await Volume.createInMemory(context, join(temporaryFolder(context, 'power'), 'volume'), 'ext4')
        const site = await Site.start(context, name.replaceAll(/\W+/g, '-'), [volume], setting)
        const ledger = await TopicLedger.create(site.client, 'orders')
        for (let count = 0; count < RECORDS; count++) await ledger.write(BYTES)
        return await body(site, ledger)
      }),
    )

  await scenario(`${other.name} finds all records after a clean stop`, async ({ nodes: [node] }, ledger) => {
    await node!.stop()
    await Object.assign(node!, other.as).start()
    await ledger.verify()
  })

  for (const ending of ['stop', 'kill'] as const) {
    const name = `nothing is replayed over what ${other.name} wrote between a power failure and a ${ending}`
    await scenario(name, async (site, ledger) => {
      const node = site.nodes[0]!
      const ours = { kind: node.kind, script: node.script }
      await site.cutPower()

      await Object.assign(node, other.as).start()
      const missing = ledger.acknowledged.size - (await ledger.read()).size
      assert(missing > 0, 'the segment has all records, so this scenario does not test the journal')
      // The other program gives the same offsets to other records. It writes fewer, so the journal reaches further.
      ledger.forget()
      await ledger.write(BYTES)
      const written = await ledger.read()
      await node[ending]()

      await Object.assign(node, ours).start()
      await ledger.verify()
      assert.deepEqual(await ledger.read(), new Map([...written, ...ledger.acknowledged]))
      assert.match(node.program.output(), /set aside/)
      const { stdout } = await runOrThrow(process.execPath, [node.script, 'set-aside', 'list', node.file])
      assert.match(stdout, /journal/)
      return `${missing} records were only in the journal`
    })
  }
}
