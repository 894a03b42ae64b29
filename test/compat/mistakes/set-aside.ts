import type { Scenario } from './site.js'

export const setAsideScenarios: readonly Scenario[] = []
