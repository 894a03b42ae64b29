import { parseArgs } from 'node:util'
import { compileLoad, temporaryFolder } from '../table.js'
import { isSelected } from '../works.js'
import { folderReads } from './folder-reads.js'
import { produceLatency } from './produce-latency.js'
import { s3Reads } from './s3-reads.js'
import type { TieredBench } from './tiered-broker.js'

/*
 * npm run bench -- tiered [--only folder,s3,produce] [--rounds 5] [--mib 768] [--skip-kafka] [--server minio]
 *
 * The topic that is read is larger than the cache and is read from its start, so no round gains from the one before.
 */
const PARTS = { folder: folderReads, s3: s3Reads, produce: produceLatency }

export async function tieredBench(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string', default: '' },
      except: { type: 'string', default: '' },
      rounds: { type: 'string', default: '5' },
      mib: { type: 'string', default: '768' },
      server: { type: 'string', default: 'minio' },
      'skip-kafka': { type: 'boolean', default: false },
    },
  })
  const folder = temporaryFolder()
  const bench: TieredBench = {
    folder,
    load: compileLoad(folder),
    rounds: Number(values.rounds),
    mib: Number(values.mib),
    server: values.server,
    hasKafka: !values['skip-kafka'],
  }
  for (const [name, run] of Object.entries(PARTS)) if (isSelected(name, values)) await run(bench)
}
