import { privateTag } from './private-tag.js'

/** ListOffsets: the leader epoch of a replica's last record. `elect-leaders --unclean` uses it to rank replicas. */
export const LAST_EPOCH_TAG = privateTag<number>(30_000, {
  encode(epoch) {
    const data = Buffer.alloc(4)
    data.writeInt32BE(epoch)
    return data
  },
  decode: data => (data.length === 4 ? data.readInt32BE() : null),
})
