import { deleteConfig, readConfig, updateConfig } from '../operations/config.js'
import { listConfigs } from '../operations/listing.js'
import { deleteMode, readMode, updateMode } from '../operations/mode.js'
import { readConfigChanges, readNewMode } from './bodies.js'
import type { Endpoints } from './input.js'
import { page } from './output.js'

/** The endpoints for settings. Without a subject, they apply to the context of the path, or to the whole registry. */
export const settingsEndpoints: Endpoints = {
  'GET /config/:subject?': (call, input) => readConfig(call, input.scope(), input.flag('defaultToGlobal')),

  // Confluent's registry lacks this path. Without it, `ottla apply` needs a request for each subject.
  'GET /ottla/configs': (call, input) => page(call, input, listConfigs(call)),

  'PUT /config/:subject?': async (call, input) => {
    const changes = readConfigChanges(await input.body())
    const { compatibilityLevel, ...rest } = await updateConfig(call, input.validScope(), changes)
    return { ...rest, compatibility: compatibilityLevel }
  },

  'DELETE /config/:subject?': (call, input) => deleteConfig(call, input.scope()),

  'GET /mode/:subject?': (call, input) => ({ mode: readMode(call, input.scope(), input.flag('defaultToGlobal')) }),

  'PUT /mode/:subject?': async (call, input) => {
    const body = await input.body()
    await updateMode(call, input.validScope(), readNewMode(body), input.flag('force'))
    return { mode: body.get('mode')?.string() ?? null }
  },

  'DELETE /mode/:subject?': async (call, input) => ({
    mode: await deleteMode(call, input.scope(), input.flag('recursive')),
  }),
}
