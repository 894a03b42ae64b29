import { type PruneOptions, planPrune, prune } from '#src/tools/backup/prune.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { DEFAULTS, ModelCluster } from './model-cluster.js'

/** Returns an empty model cluster, and a store for its backups whose clock is that of the cluster. */
export function modelBackups() {
  const { signal } = DEFAULTS
  const cluster = new ModelCluster()
  const store = new MemoryStore()
  const { bucket } = store
  bucket.wallTime = () => cluster.nowMs
  const plan = (options?: PruneOptions, keepMs = 0) => planPrune(store, keepMs, ++cluster.nowMs, signal, options)
  const pruneAll = async (keepMs = 0) => prune(store, await plan({}, keepMs), signal)
  const count = (folder: string) => bucket.keys().filter(key => key.startsWith(folder)).length
  return { cluster, store, bucket, plan, pruneAll, count }
}
