export const PAYMENT = {
  type: 'record',
  name: 'Payment',
  fields: [
    { name: 'id', type: 'long' },
    { name: 'amount', type: { type: 'bytes', logicalType: 'decimal', precision: 22, scale: 2 } },
    { name: 'at', type: ['null', { type: 'long', logicalType: 'timestamp-millis' }], default: null },
    { name: 'token', type: ['null', 'bytes'], default: null },
  ],
}
export const COUNT = { type: 'record', name: 'Count', fields: [{ name: 'n', type: 'int' }] }
export const COUNT_2 = { ...COUNT, fields: [...COUNT.fields, { name: 'unit', type: 'string', default: 'kg' }] }
export const PROTO_FILES = {
  'common/money.proto': 'syntax = "proto3"; package common; message Money { int64 cents = 1; }',
  'order.proto': `syntax = "proto3"; import "common/money.proto";
    message Order { common.Money price = 1; bytes code = 2; } message Refund { string reason = 1; }`,
}

export async function askRegistry(url: string | null, path: string, body?: object) {
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
  return JSON.parse(await (await fetch(`${url}${path}`, body && init)).text())
}

export function hexOf(records: readonly { key: Uint8Array | null; value: Uint8Array | null }[]): string[] {
  const hex = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString('hex')
  return records.map(({ key, value }) => `${hex(key)} ${hex(value)}`)
}
