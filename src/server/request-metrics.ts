import type { Millis } from '../runtime/ports.js'

/** The metrics of one API on one kind of listener. Plain numbers, because the data path updates them. */
export interface ApiCounters {
  readonly apiKey: number
  readonly apiName: string
  requests: number
  /** The number of requests that failed as a whole. */
  errors: number
  requestBytes: number
  responseBytes: number
  responses: number
  /** The total and the maximum time from receiving a request until its response is ready, in milliseconds. */
  timeMs: Millis
  timeMsMax: Millis
  /** Receives the response times for the percentiles; null while metrics are off. */
  onTime: ((elapsed: Millis, responses: number) => void) | null
}

export function newCounters(apiKey: number, apiName: string): ApiCounters {
  return {
    apiKey,
    apiName,
    requests: 0,
    errors: 0,
    requestBytes: 0,
    responseBytes: 0,
    responses: 0,
    timeMs: 0,
    timeMsMax: 0,
    onTime: null,
  }
}
