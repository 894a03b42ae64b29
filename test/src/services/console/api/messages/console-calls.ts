import assert from 'node:assert/strict'
import type { MessageRow, ScanRequest, ScanStep } from '#src/services/console/api/messages/types.js'
import { jsonOf } from '../../../../../support/web-call.js'

/** Calls of a console's API, as the user whose password is their name. A call is written as 'GET /message?…'. */
export async function callsTo(consoleUrl: string, username?: string) {
  const headers: Record<string, string> = { 'content-type': 'application/json' }
  const send = async (call: string, body: unknown, status: number): Promise<ReturnType<JSON['parse']>> => {
    const [method, path] = call.split(' ')
    const response = await fetch(`${consoleUrl}/api${path}`, { method: method!, headers, body: JSON.stringify(body) })
    return jsonOf(response, status, call)
  }
  const ok = (call: string, body?: unknown) => send(call, body, 200)
  const fails = async (status: number, reason: RegExp, call: string, body?: unknown) =>
    assert.match((await send(call, body, status)).error, reason)
  const step = (topic: string, request: ScanRequest = {}): Promise<ScanStep> =>
    ok(`POST /messages/scan?topic=${topic}`, request)
  const all = async (topic: string, request: ScanRequest = {}): Promise<MessageRow[]> => {
    const { messages, ahead, to } = await step(topic, request)
    return [...messages, ...(ahead > 0 ? await all(topic, { ...request, cursor: to }) : [])]
  }
  const values = async (topic: string, request?: ScanRequest) =>
    (await all(topic, request)).map(({ value }) => value?.text).join(' ')
  if (username) headers.authorization = `Bearer ${(await ok('POST /session', { username, password: username })).key}`
  return { ok, fails, step, all, values }
}
