import { join } from 'node:path'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { writeContents } from '../../releases/contents.js'
import { createLedTopic } from '../../support/plain-requests.js'
import { TransactionalProducer } from '../../support/transactional-producer.js'
import { type Setting, Site } from './site.js'
import { Volume } from './volume.js'

/** Writes an archive of a log directory after a power failure, for test/releases/power-failure/. */
export async function writeSample(context: SuiteContext, archive: string, setting: Setting): Promise<void> {
  const volume = await Volume.createInMemory(context, join(temporaryFolder(context, 'power'), 'volume'), 'ext4')
  const overrides = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 }
  const site = await Site.start(context, 'sample', [volume], { ...setting, overrides })
  const { address, data } = site.nodes[0]!
  await writeContents(address)

  await createLedTopic(address, 'payments', 1)
  const producer = new TransactionalProducer(() => [address], 'payer', 2)
  await producer.init()
  for (const value of ['aborted', 'committed']) {
    await producer.send('payments', 0, [value])
    await producer.end(value === 'committed')
  }

  await site.cutPower()
  await runOrThrow('tar', ['-czSf', archive, '-C', data, '.'])
}
