import type { Scenario } from './site.js'

export const fileScenarios: readonly Scenario[] = []
