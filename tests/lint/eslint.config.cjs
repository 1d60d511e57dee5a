// The rules of ESLint. tests/lint/run passes this file, so the patterns are relative to the top of the tree.
'use strict';

const js = require('@eslint/js');
const globals = require('globals');

const pages = ['src/brood-httpd/*.js'];

module.exports = [
	js.configs.recommended,
	{ rules: { eqeqeq: ['error', 'smart'], 'no-var': 'error', 'prefer-const': 'error' } },
	{ files: ['**/*.js'], languageOptions: { sourceType: 'commonjs' } },
	{ ignores: pages, languageOptions: { globals: globals.node } },
	{ files: pages, languageOptions: { sourceType: 'script', globals: globals.browser } },
	// Users' programs preload these scripts, so they must also parse on Node.js 18.
	{ files: ['src/broodd/compat/*.cjs'], languageOptions: { ecmaVersion: 2022 } },
];
