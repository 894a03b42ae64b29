import type { Scenario } from './site.js'

export const procedureScenarios: readonly Scenario[] = []
