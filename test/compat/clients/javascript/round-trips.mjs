// Runs the round trips of security/clients.ts.

import { readFileSync } from 'node:fs'
import { json } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'

const TRIP_MS_MAX = 90_000

/** Returns the options for node:tls. */
export function tlsOf({ ca, certificate }) {
  const own = certificate ? { cert: readFileSync(`${certificate}.crt`), key: readFileSync(`${certificate}.key`) } : {}
  return { ca: readFileSync(ca), ...own }
}

/** `open(trip)` resolves with the functions `write(value)` and `read(onValue, onError)` of a client. */
export async function runRoundTrips(open) {
  const trips = await json(process.stdin)
  const outcomes = await Promise.all(trips.map(trip => roundTrip(open, trip)))
  process.stdout.write(JSON.stringify(outcomes), () => process.exit(0))
}

function roundTrip(open, trip) {
  return new Promise(resolve => {
    const startedAt = Date.now()
    const read = []
    const end = error => resolve({ error, read, tookMs: Date.now() - startedAt })
    const fail = error => end(messageOf(error))
    const onValue = value => read.push(Number(value.toString())) === trip.records && end('')
    const write = async client => {
      for (let number = 0; number < trip.records; number++) {
        await client.write(Buffer.from(String(number).padEnd(trip.bytes)))
        if (number === 0) client.read(onValue, fail).catch(fail)
        await pause(trip.pauseMs)
      }
    }
    setTimeout(end, TRIP_MS_MAX, 'the round trip did not end')
    open(trip).then(write).catch(fail)
  })
}

/** Returns the message of the innermost cause. */
function messageOf(error) {
  const cause = error.errors?.[0] ?? error.cause
  return cause instanceof Error ? messageOf(cause) : error.message || String(error)
}
