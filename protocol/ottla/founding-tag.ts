import { privateTag } from './private-tag.js'

/**
 * The timestamp of the first record of the metadata log, in a Metadata response. It tells apart two clusters that were
 * formatted with the same id (kafka-client/cluster-identity.ts).
 */
export const FOUNDING_TAG = privateTag<number>(30_000, {
  encode(foundedMs) {
    const data = Buffer.alloc(8)
    data.writeBigInt64BE(BigInt(foundedMs))
    return data
  },
  decode: data => (data.length < 8 ? null : Number(data.readBigInt64BE())),
})
