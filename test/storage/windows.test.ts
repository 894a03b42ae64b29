// Repeats the tests that rename, replace and remove files with the rules of Windows.
import { SimDisk } from '../support/disks/sim-disk.js'

SimDisk.defaultSystem = 'windows'

await Promise.all([
  import('./checkpoints/checkpoint-file.test.js'),
  import('./compaction/compaction.test.js'),
  import('./faults.test.js'),
  import('./journal/crashes.test.js'),
  import('./log/log.test.js'),
  import('./directory/log-directory.test.js'),
  import('./log/reading/reader.test.js'),
  import('./log/recovery/recovery.test.js'),
  import('./log/retention.test.js'),
  import('./log/writing/syncer.test.js'),
  import('./tiered-faults.test.js'),
  import('./log/tiering/tiering-types.test.js'),
  import('./log/truncation.test.js'),
  import('../src/handlers/alter-replica-log-dirs.test.js'),
  import('../src/metadata/snapshot-file.test.js'),
  import('../src/raft/damage.test.js'),
  import('../src/raft/driver.test.js'),
])
