import { privateTag } from './private-tag.js'

/** ApiVersions: whether another connection with the same client id and principal has a request in progress. */
export const BUSY_TAG = privateTag<boolean>(30_030, {
  encode: isBusy => Uint8Array.of(Number(isBusy)),
  decode: data => (data.length === 1 ? data[0] !== 0 : null),
})
