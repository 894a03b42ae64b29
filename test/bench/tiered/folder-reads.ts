import { join } from 'node:path'
import { localTieredStorage } from '../../compat/tiered/nodes.js'
import { turns } from '../alternate.js'
import { kafka, ottla, type Running, removeDirectory } from '../brokers.js'
import { describeRounds } from '../page.js'
import { Measurements, publishRows } from '../table.js'
import { perCpu, rate } from '../works.js'
import { ARCHIVE, readArchive, startWithArchive, type TieredBench } from './tiered-broker.js'

const WORK = { name: 'read remote records from a folder', topic: ARCHIVE, args: [], figures: [rate, perCpu] }
/** For Kafka's compiler. */
const WARM_MS = 15_000

/** Compares Ottla with Kafka and its `LocalTieredStorage`. The files of both stores are in the page cache. */
export async function folderReads(bench: TieredBench): Promise<void> {
  const home = join(bench.folder, 'folder')
  const brokers: Running[] = []
  const measured = new Measurements()
  try {
    brokers.push(
      await startWithArchive(bench, ottla, 'folder/ottla', { 'remote.log.storage.url': join(home, 'store') }),
    )
    if (bench.hasKafka) {
      const store = {
        'remote.log.storage.manager.class.name': 'org.apache.kafka.server.log.remote.storage.LocalTieredStorage',
        'remote.log.storage.manager.class.path': join(await localTieredStorage(), '*'),
        'rsm.config.dir': home,
      }
      const broker = await startWithArchive(bench, kafka, 'folder/kafka', store)
      brokers.push(broker)
      for (const until = performance.now() + WARM_MS; performance.now() < until;) await readArchive(bench, broker)
    }
    for (const broker of turns(brokers, bench.rounds)) {
      await readArchive(bench, broker)
      measured.add(WORK, broker.kind.name, await readArchive(bench, broker))
    }
  } finally {
    for (const broker of brokers) await broker.stop('SIGKILL')
    removeDirectory(home)
  }
  publishRows(null, measured.rows(), `${describeRounds(bench.rounds)} with ${bench.mib} MiB`)
}
