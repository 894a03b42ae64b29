import type { MixedCluster } from '../../mixed/mixed-cluster.js'
import type { StoreProxy } from '../../object-store/store-proxy.js'
import type { Bucket } from './bucket.js'

/** Three running nodes, their bucket, and the proxy through which they reach it. */
export interface Site {
  readonly cluster: MixedCluster
  readonly bucket: Bucket
  readonly proxy: StoreProxy
}
