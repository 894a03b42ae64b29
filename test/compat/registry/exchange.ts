import type { Chapters } from './script/chapters.js'
import { get, type Step } from './script/step.js'

const MEDIA_TYPE = 'application/vnd.schemaregistry.v1+json'

export interface Answer {
  readonly status: number
  /** Missing for the usual media type. */
  readonly type?: string
  /** Parsed JSON, or text. */
  readonly body: ReturnType<JSON['parse']>
}

export interface Exchange extends Answer {
  readonly chapter: string
  readonly request: string
}

const bodyOf = ({ body }: Step) => (body === undefined ? null : typeof body === 'string' ? body : JSON.stringify(body))

export function jsonOrText(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}

export async function send(url: string, step: Step): Promise<Answer> {
  const response = await fetch(url + step.path, {
    method: step.method,
    headers: { accept: MEDIA_TYPE, 'content-type': MEDIA_TYPE, ...step.headers },
    body: bodyOf(step),
    redirect: 'manual',
    signal: AbortSignal.timeout(60_000),
  })
  const type = response.headers.get('content-type')?.split(';')[0] ?? ''
  return { status: response.status, ...(type === MEDIA_TYPE ? {} : { type }), body: jsonOrText(await response.text()) }
}

/** Returns the body of the response. Throws if the request fails. */
export async function demand(url: string, step: Step): Promise<Answer['body']> {
  const { status, body } = await send(url, step)
  if (status !== 200) throw new Error(`${step.method} ${step.path} returned ${status}: ${JSON.stringify(body)}`)
  return body
}

/** Sends all steps. They delete subjects and change global settings, so the registry must be empty. */
export async function runScript(url: string, chapters: Chapters): Promise<Exchange[]> {
  const subjects = await demand(url, get('/subjects?deleted=true'))
  if (subjects.length > 0) throw new Error(`the registry at ${url} has subjects: the script needs an empty one`)
  const exchanges: Exchange[] = []
  let last = { id: 0, guid: '' }
  for (const [chapter, steps] of Object.entries(chapters)) {
    for (const step of steps) {
      const path = step.path.replace('{id}', String(last.id)).replace('{guid}', last.guid)
      // A missing response is a difference like any other.
      const answer: Answer = await send(url, { ...step, path }).catch(error => ({ status: 0, body: String(error) }))
      if (step.path.endsWith('/versions') && answer.body?.id !== undefined) last = answer.body
      const request = [step.method, step.path, JSON.stringify(step.headers), bodyOf(step)].filter(Boolean).join(' ')
      exchanges.push({ chapter, request, ...answer })
    }
  }
  return exchanges
}
