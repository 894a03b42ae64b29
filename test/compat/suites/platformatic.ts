import { npmPackages } from '../cache.js'
import { runClientProgram, type Suite } from '../suite.js'
import { versions } from '../versions.js'
import { copyClient } from './kafkajs.js'

export const platformaticPackages = () => npmPackages('platformatic', { '@platformatic/kafka': versions.platformatic })

export const platformaticSuite: Suite = {
  name: 'platformatic',
  about: `@platformatic/kafka ${versions.platformatic}: new, flexible versions of every message`,
  install: async () => {
    await platformaticPackages()
  },
  run: async context => {
    const cwd = await platformaticPackages()
    copyClient('platformatic', cwd)
    await runClientProgram('platformatic', context, {
      command: process.execPath,
      args: ['main.mjs'],
      cwd,
      timeoutMs: 300_000,
    })
  },
}
