// Repeats the tests that rename, replace and remove files with the rules of Windows.
import { SimDisk } from '../support/sim-disk.js'

SimDisk.defaultSystem = 'windows'

await Promise.all([
  import('./checkpoint-file.test.js'),
  import('./compaction.test.js'),
  import('./faults.test.js'),
  import('./log.test.js'),
  import('./log-directory.test.js'),
  import('./reader.test.js'),
  import('./recovery.test.js'),
  import('./retention.test.js'),
  import('./syncer.test.js'),
  import('./tiered-faults.test.js'),
  import('./tiering-types.test.js'),
  import('./truncation.test.js'),
  import('../src/handlers/alter-replica-log-dirs.test.js'),
  import('../src/metadata/snapshot-file.test.js'),
  import('../src/raft/damage.test.js'),
  import('../src/raft/driver.test.js'),
])
