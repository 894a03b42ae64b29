import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'

/** Reads a compressed file with one value of JSON on each line. */
export function readJsonLines<Value>(file: string | URL): Value[] {
  const lines = gunzipSync(readFileSync(file)).toString('utf8').split('\n')
  return lines.filter(line => line !== '').map(line => JSON.parse(line))
}
