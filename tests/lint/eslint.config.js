// SPDX-License-Identifier: Apache-2.0
// The rules for all JavaScript. Most files are plain scripts that share the scope of their page,
// so each names what it takes from the others (global) and what it gives to them (exported).
import js from "@eslint/js";
import stylistic from "@stylistic/eslint-plugin";
import { defineConfig, globalIgnores } from "eslint/config";
import globals from "globals";

export default defineConfig(
	js.configs.recommended,
	{
		plugins: { "@stylistic": stylistic },
		rules: {
			"@stylistic/max-len": ["error", { code: 100, tabWidth: 2 }],
			"@stylistic/semi": "error",
			"curly": "error",
			"eqeqeq": "error",
			"max-lines-per-function": ["error", 70],
			"no-shadow": "error",
			"no-var": "error",
			"prefer-const": "error",
			"strict": ["error", "global"],
		},
	},
	{
		files: ["**/*.js"],
		ignores: ["tests/lint/*"],
		languageOptions: { sourceType: "script", globals: globals.browser },
	},
	// The report of the simulator is one module, which javascript.sh joins from its parts.
	{
		files: ["tests/sim/html_report.mjs"],
		languageOptions: { globals: globals.browser },
		rules: { "curly": "off" },
	},
	globalIgnores(["tests/sim/html_report_*.js", "docs/playground/cores.js"]),
);
