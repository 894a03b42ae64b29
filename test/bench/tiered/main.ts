import { number, text } from '../../harness/flags.js'
import { EXCEPT, ONLY, readFlags, roundsFlag, SKIP_KAFKA } from '../flags.js'
import { compileLoad, temporaryFolder } from '../table.js'
import { isSelected } from '../works.js'
import { folderReads } from './folder-reads.js'
import { produceLatency } from './produce-latency.js'
import { s3Reads } from './s3-reads.js'
import type { TieredBench } from './tiered-broker.js'

const ABOUT = `Measures remote reads, and producers beside them. Words for --only: folder, s3, produce.
The topic that is read is larger than the cache and is read from its start, so no round gains from the one before.`

const FLAGS = {
  only: ONLY,
  except: EXCEPT,
  rounds: roundsFlag(5),
  mib: number('the size of the topic that is read', 768),
  server: text('NAME', 'the S3 server', 'minio'),
  'skip-kafka': SKIP_KAFKA,
}

const PARTS = { folder: folderReads, s3: s3Reads, produce: produceLatency }

export async function tieredBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('tiered', ABOUT, FLAGS, args)
  const folder = temporaryFolder()
  const bench: TieredBench = { ...values, folder, load: compileLoad(folder), hasKafka: !values['skip-kafka'] }
  for (const [name, run] of Object.entries(PARTS)) if (isSelected(name, values)) await run(bench)
}
