import type { Call } from '../operations/call.js'
import { testCompatibility } from '../operations/compatibility.js'
import { isInvalidSchema } from '../operations/errors.js'
import type { Endpoints } from './endpoint.js'
import type { Input } from './input.js'

export const compatibilityEndpoints: Endpoints = {
  'POST /compatibility/subjects/:subject/versions': (call, input) => verdict(call, input),
  'POST /compatibility/subjects/:subject/versions/:version': (call, input) => verdict(call, input, input.version()),
}

async function verdict(call: Call, input: Input, version?: number): Promise<object> {
  const isVerbose = input.flag('verbose')
  try {
    const messages = await testCompatibility(call, await input.registration(), version)
    return { is_compatible: messages.length === 0, messages: isVerbose ? messages : undefined }
  } catch (error) {
    if (isVerbose && isInvalidSchema(error)) return { is_compatible: false, messages: [error.message] }
    throw error
  }
}
