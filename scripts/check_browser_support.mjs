// Reports each built-in object, method or property in the page's scripts that one of the oldest supported browsers lacks.
// Usage: node scripts/check_browser_support.mjs [FILE…]
//
// The browsers are `oldestBrowsers` in package.json, and the facts are MDN's. TypeScript says which interface a name belongs
// to. If the type is unknown, a method counts as missing when no interface of the old browser has it.
// A name that is followed by `?.` is a feature test, and is not reported.

import { createRequire } from "node:module";
import { dirname, relative } from "node:path";
import * as ts from "typescript/ast";
import { API } from "typescript/sync";

const require = createRequire(import.meta.url);
const compat = require("@mdn/browser-compat-data");
const { oldestBrowsers } = require("../package.json");

const ROOT = dirname(import.meta.dirname);
// Newer features that the page may use.
const PERMITTED = new Set([
  compat.javascript.builtins.Map.groupBy, // older_browsers.js adds it.
  compat.api.Scheduler.postTask, // Only reached through `scheduler?.`.
  compat.api.WakeLock.request, // Only reached through `wakeLock?.`.
  compat.api.WakeLockSentinel.release, // Only called on a lock that was granted.
  // The page offers passkeys only where these exist.
  compat.api.PublicKeyCredential.parseCreationOptionsFromJSON_static,
  compat.api.PublicKeyCredential.parseRequestOptionsFromJSON_static,
]);
const INTERFACES = { ...compat.javascript.builtins.Intl, ...compat.api, ...compat.javascript.builtins };

const entry = (table, name) => (table && Object.hasOwn(table, name) ? table[name] : undefined);

/** Return whether one of MDN's support statements covers a version. */
function covers(statement, version) {
  if (statement.flags || statement.prefix || statement.alternative_name) return false;
  const isReached = (text) =>
    /\d/.test(text) && text.replace("≤", "").localeCompare(version, "en", { numeric: true }) <= 0;
  return isReached(statement.version_added) && !isReached(statement.version_removed);
}

/** Return the oldest browsers that have none of the features. */
function browsersWithout(features) {
  return Object.entries(oldestBrowsers)
    .filter(([browser, version]) => {
      const statements = features.flatMap((feature) => feature.__compat.support[browser] ?? []);
      return !statements.some((statement) => covers(statement, version));
    })
    .map((pair) => pair.join(" "));
}

/** Return MDN's entries for a member, static or not, of any of the named interfaces. */
function membersOf(interfaceNames, name) {
  return interfaceNames
    .map((interfaceName) => entry(INTERFACES, interfaceName))
    .flatMap((members) => [entry(members, name), entry(members, `${name}_static`)])
    .filter((feature) => feature?.__compat);
}

/** Return MDN's name for the interface that declares a member. */
function ownerOf(declaration) {
  const owner = declaration.parent.name ?? declaration.parent.parent?.name;
  return (owner?.text ?? "").replace(/^Readonly|Constructor$|(?<=Iterator)Object$/g, "");
}

/** Return the built-in features that an identifier may refer to. */
function featuresOf(identifier, program) {
  const { text: name, parent } = identifier;
  const declaration = program
    .getProject()
    .checker.getSymbolAtLocation(identifier)
    ?.declarations[0]?.resolve();
  if (declaration && !program.isSourceFileDefaultLibrary(declaration.getSourceFile())) return [];
  const isMember = ts.isPropertyAccessExpression(parent) && parent.name === identifier;
  const use = isMember ? parent : identifier;
  const isCalled = ts.isCallExpression(use.parent) && use.parent.expression === use;
  if (use.parent.questionDotToken && use.parent.expression === use) return [];
  if (!isMember) {
    if (!declaration && parent.expression !== identifier) return [];
    return entry(INTERFACES, name) ? [INTERFACES[name]] : membersOf(["Window"], name);
  }
  const owner = declaration ? ownerOf(declaration) : parent.expression.getText();
  const members = membersOf([owner], name);
  if (members.length > 0) return members;
  const mayBeBuiltIn = isCalled && (declaration || !ownNames.has(name));
  return mayBeBuiltIn ? membersOf(Object.keys(INTERFACES), name) : [];
}

function identifiersOf(node, identifiers = []) {
  if (ts.isTypeNode(node)) return identifiers; // The types of JSDoc comments join the tree.
  if (ts.isIdentifier(node)) identifiers.push(node);
  node.forEachChild((child) => void identifiersOf(child, identifiers));
  return identifiers;
}

using api = new API();
const settings = require("../tsconfig.json");
settings.compilerOptions.lib.push("esnext");
const config = api.parseJsonConfigFileContent(settings, { configDirectory: ROOT });
const paths = process.argv.length > 2 ? process.argv.slice(2) : config.fileNames;
const program = api.createProgram(paths, config.options);
const identifiers = paths.flatMap((path) => identifiersOf(program.getSourceFile(path)));
// The page's own methods, which an object of unknown type may have.
const ownNames = new Set(
  identifiers
    .filter((node) => ts.isObjectLiteralElement(node.parent) && node.parent.name === node)
    .map((node) => node.text),
);

for (const identifier of identifiers) {
  const features = featuresOf(identifier, program);
  if (features.every((feature) => PERMITTED.has(feature))) continue;
  const browsers = browsersWithout(features);
  if (browsers.length === 0) continue;
  const file = identifier.getSourceFile();
  const { line } = file.getLineAndCharacterOfPosition(identifier.getStart());
  console.log(
    `${relative(ROOT, file.fileName)}:${line + 1}: ${identifier.text} is missing in ${browsers.join(", ")}`,
  );
  process.exitCode = 1;
}
