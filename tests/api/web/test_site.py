"""Tests for the web page's static files: bundling, compression and caching by content hash."""

import gzip
import json
import re
import subprocess
from base64 import b64encode
from functools import cache
from hashlib import sha256
from html import unescape
from pathlib import Path

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from msgspec.structs import replace

import deskraft.api.static_site
from deskraft.api.static_site import Site
from deskraft.api.web_bundle import Bundle, BundleError, minified
from tests.api.conftest import Node, expect_problem
from tests.api.support.page_files import WEB

READER = ("docs.js", "docs.css")
BUNDLES = ("app.js", "member.js", "staff.js")
WORKER = "sw.js"  # The service worker is served on its own, outside the bundles.
ROOT = Path(__file__).resolve().parents[3]
TYPESCRIPT = ROOT / "node_modules" / "typescript"
SAME_TREES = """
const api = new (require("typescript/sync").API)();
const [one, other] = JSON.parse(fs.readFileSync(0, "utf8")).map((text) => {
  const file = api.createSourceFile("app.ts", text).sourceFile; // In a .js file, the types of JSDoc join the tree.
  assert.deepEqual(api.transpileModule(text, { fileName: "app.js", reportDiagnostics: true }).diagnostics ?? [], []);
  const nodes = [];
  const walk = (node) => { nodes.push([node.kind, node.text, node.operator].join()); node.forEachChild(walk); nodes.push(")"); };
  file.forEachChild(walk);
  return nodes;
});
one.forEach((node, at) => assert.equal(other[at], node));
api.close();
"""
TEMPLATES = [
    "`one\n    two  ,  three\n\n// no comment\n/** nor this */\n`",
    '`\nimport { a } from "./b.js";\nexport const c = 1;\n`',
    "`a ${b ? `c  ,  ${d({ e: `  //  ` })}  ;` : `\n  f`}  g`",
    '`${"}`"}  \\`  \\${  ${/[`}]/.test(a)}  `',
    "`#0#`",
]
OTHER_APP = b"const program = 'another one';"


@cache
def files() -> dict[str, tuple[str, deskraft.api.static_site.File]]:
    """Return each static file's hashed URL path and content, keyed by file name."""
    return {address.partition("/")[2]: (address, file) for address, file in Site().files.items()}


@pytest.mark.parametrize(
    ("part", "file"),
    [
        ("screens_book_index =", "app.js"),
        ('"problem.seat-taken":', "words/ru.json"),
        ("screens_history_index =", "member.js"),
        ("screens_week_index =", "member.js"),
        ("screens_mine_actions =", "member.js"),
        ('"admin.nav":', "member.js"),
        ("screens_desk_index =", "staff.js"),
        ("screens_admin_plan =", "staff.js"),
        ('"desk.sum":', "staff.js"),
        ('"admin.section.people":', "staff.js"),
    ],
)
def test_screen_or_text_is_sent_only_to_those_who_need_it(part: str, file: str) -> None:
    assert [name for name in (*BUNDLES, "words/ru.json") if part in files()[name][1].body.decode()] == [file]


def test_every_text_is_delivered() -> None:
    sent = "".join(files()[name][1].body.decode() for name in (*BUNDLES, "words/ru.json"))
    keys = json.loads((WEB / "locales/ru.json").read_text(encoding="utf-8")).keys()
    assert not keys - set(re.findall(r'"([\w.-]+)":', sent))


@pytest.mark.slow
def test_every_module_is_in_exactly_one_bundle() -> None:
    texts = {name: file.body.decode() for name, (_, file) in files().items() if name in BUNDLES}
    assert "console.log" not in texts["app.js"]
    for path in WEB.rglob("*.js"):
        if path.name in (*READER, WORKER, "older_browsers.js"):
            continue
        variable = re.sub(r"\W", "_", path.relative_to(WEB).as_posix().removesuffix(".js"))
        made = [len(re.findall(rf"const {variable} ?= ?\(\(\) ?=>", text)) for text in texts.values()]
        assert sorted(made) == [0, 0, 1], path


@pytest.mark.slow
def test_no_element_id_is_used_by_two_files() -> None:
    """The browser's layout check sees only what is on the screen together, and some elements appear rarely."""
    owners: dict[str, Path] = {}
    for path in [WEB / "index.html", *sorted(WEB.rglob("*.js"))]:
        for element_id in re.findall(r'\bid(?:: |=)"([\w-]+)"', path.read_text(encoding="utf-8")):
            assert owners.setdefault(element_id, path) == path, element_id
    assert "waiting" in owners


def test_modules_are_bundled_in_dependency_order() -> None:
    """Each module becomes a minified function that returns its exports."""
    sources = {
        "app.js": 'import translate, { one as first } from "./lib/words.js";\n',
        "lib/words.js": "// Words.\nexport const one = 1;\n",
    }
    with pytest.raises(BundleError, match=r"app\.js: import translate"):
        Bundle(sources, "app.js")
    sources["app.js"] = (
        'import * as all from "./lib/words.js";\nimport {\n  one as first,\n  two,\n} from "./lib/words.js";\n'
        'import en from "./en.json" with { type: "json" };\n\nfunction start() {\n  translate("a.b", all, en);\n}\n\nstart();\n'
    )
    sources["lib/words.js"] += "\n/** The second. */\nexport function two() {}\n\nexport default { one };\n"
    sources["en.json"] = '{"a.b": "said", "a.c": "not said", "c.d": "not said"}'
    first = Bundle(sources, "app.js")
    assert first.text.split("\n") == [
        "const en = {};",
        "const lib_words = (()=>{const one=1;function two(){}",
        "const exported={one};return{one,two,default:exported};})();",
        "const app = (()=>{const all=lib_words;const{one:first,two}=lib_words;const en=en;"
        'function start(){translate("a.b",all,en);}',
        "start();return{};})();",
        "export const shared = { lib_words, app };",
    ]
    assert first.words == {"en.json": {"a.b": "said"}}


@pytest.mark.parametrize("literal", TEMPLATES)
@pytest.mark.parametrize(
    "before", ["", "// a ` tick\n", "/* ` */", "f(\"`\", '`');", "f(/[/`]\\/`/, a / b);"]
)
def test_minifier_preserves_template_literals(before: str, literal: str) -> None:
    source = f"{before}\nexport const text = {literal};\nconst after = [ 1 / 2 ];\n"
    assert f"const text={literal};const after=[1/2];" in Bundle({"app.js": source}, "app.js").text


def test_unterminated_template_literal_is_rejected() -> None:
    with pytest.raises(BundleError, match="does not end"):
        minified("const text = `a ${b}")


@pytest.mark.system
@pytest.mark.skipif(not TYPESCRIPT.exists(), reason="needs `npm ci`, as ./scripts/test does it")
def test_minifying_preserves_syntax_tree() -> None:
    """The TypeScript parser must produce the same syntax tree for the original and the minified source."""
    modules = [path.read_text(encoding="utf-8") for path in sorted(WEB.rglob("*.js"))]
    modules += [f"f({literal});" for literal in TEMPLATES]
    both = json.dumps(["\n".join(modules), "\n".join(map(minified, modules))]).encode()
    assert subprocess.run(["node", "-e", SAME_TREES], input=both, cwd=ROOT).returncode == 0


async def test_api_reads_are_preloaded_only_without_session_cookie(node: Node) -> None:
    preloads = re.findall(r'rel="preload" href="([^"]+)"', await (await node.get("/")).text())
    assert preloads == [
        "/api/v1/spaces?seats_of=hq",
        "/api/v1/spaces/hq/availability?date=2026-11-22",
    ]
    assert "preload" not in await (await node.get("/", Cookie="deskraft-demo=any")).text()


@pytest.mark.parametrize(
    ("accepted", "code", "word"),
    [("", "en", "Log in"), ("de,rup", "en", "Log in"), ("kk, ru-RU;q=0.8", "ru", "Войти")],
)
async def test_page_embeds_translations_for_accepted_language(
    node: Node, accepted: str, code: str, word: str
) -> None:
    answer = await node.get("/", Accept_Language=accepted)
    text = await answer.text()
    assert "Accept-Language" in answer.headers.getall("Vary")
    assert f'<html lang="{code}"' in text
    (words,) = re.findall(r'id="words"[^>]*>([^<]*)</template>', text)
    assert json.loads(words)["app.logIn"] == word
    assert f'"{word}"'.encode() not in files()["app.js"][1].body


async def test_space_name_is_html_escaped(node: Node) -> None:
    spaces = node.replica.state.spaces.by_id
    spaces["hq"] = replace(spaces["hq"], name="</select><b>")
    assert "<span>&lt;/select&gt;&lt;b&gt;</span>" in await (await node.get("/")).text()


def test_circular_imports_are_rejected() -> None:
    sources = {"a.js": 'import { b } from "./b.js";\n', "b.js": 'import { a } from "./a.js";\n'}
    with pytest.raises(BundleError, match=r"in a circle: a\.js -> b\.js -> a\.js"):
        Bundle(sources, "a.js")


async def test_assets_are_immutable_and_html_is_revalidated(node: Node) -> None:
    page = await node.get("/")
    text = await page.text()
    assert page.headers["Cache-Control"] == "no-cache"
    again = await node.get("/", If_None_Match=page.headers["ETag"])
    assert again.status == 304
    assert again.headers["Content-Security-Policy"] == page.headers["Content-Security-Policy"]
    assert not await again.read()
    named = re.findall(r'(?:src|href|data-member)="(/web/[^"]+)"', text)
    assert [each.rpartition("/")[2] for each in named] == [
        "icon.svg",
        "icon.png",
        "style.css",
        "app.js",
        "member.js",
    ]
    for path in named:
        answer = await node.get(path)
        assert answer.status == 200, path
        assert answer.headers["Cache-Control"] == "public, max-age=31536000, immutable"


async def test_html_embeds_cluster_node_urls_and_software_version(node: Node) -> None:
    """Embedding the member URLs and the release saves a request. When they change, so does the page's ETag."""
    before = await node.get("/")
    assert 'data-members="http://127.0.0.1:8001 http://127.0.0.1:8002 ' in await before.text()
    node.replica.programs = {"n1": '0.2 "quoted"'}
    after = await node.get("/", If_None_Match=before.headers["ETag"])
    assert 'data-program="0.2 &quot;quoted&quot;"' in await after.text()


async def test_csp_allows_scripts_only_from_self_or_by_hash(node: Node) -> None:
    """Bundles may be fetched from any cluster member, so the Content-Security-Policy allows them by content hash."""
    (inline,) = re.findall(rb"<script>(.*?)</script>", await (await node.get("/")).read(), re.DOTALL)
    scripts = [*(files()[name][1].body for name in BUNDLES[1:]), inline]
    digests = (b64encode(sha256(script).digest()).decode() for script in scripts)
    hashes = " ".join(f"'sha256-{digest}'" for digest in digests)
    allowed = f"script-src 'self' {hashes}; style-src 'self';"
    assert allowed in (await node.get("/")).headers["Content-Security-Policy"]
    assert "script-src 'self'; " in (await node.get("/docs")).headers["Content-Security-Policy"]


async def test_assets_are_gzipped_only_when_client_accepts_gzip(node: Node) -> None:
    path = f"/web/{files()['app.js'][0]}"
    answers = {}
    for accepted in ("gzip, br", "x-gzip;q=0.5", "gzip;q=0", "identity", "br"):
        async with node.client.session.get(
            node.client.make_url(path), headers={"Accept-Encoding": accepted}, auto_decompress=False
        ) as answer:  # fmt: skip
            assert answer.headers["Vary"] == "Accept-Encoding"
            answers[accepted] = (
                answer.headers.get("Content-Encoding"),
                await answer.read(),
                answer.headers["ETag"],
            )
    plain = answers["identity"]
    assert plain[0] is None
    assert answers["br"] == answers["gzip;q=0"] == plain
    assert answers["x-gzip;q=0.5"] == answers["gzip, br"]
    coding, body, tag = answers["gzip, br"]
    assert coding == "gzip"
    assert gzip.decompress(body) == plain[1]
    assert tag != plain[2], "an ETag names bytes"


async def test_unknown_asset_paths_are_404(node: Node) -> None:
    folder = files()["app.js"][0].partition("/")[0]
    for path in ("app.js", f"{folder}/", f"{folder}/index.html", f"{folder}/x.js", "0123456789ab/app.js"):
        await expect_problem(await node.get(f"/web/{path}"), 404, "not-found")


async def test_asset_of_other_software_version_is_proxied_from_node_running_that_version(node: Node) -> None:
    """During a rolling upgrade, a node fetches unknown assets only from members that run a different release.

    An asset whose content does not match the hash in its URL is not served.
    """
    asked: list[str] = []

    async def serve(request: web.Request) -> web.Response:
        asked.append(request.headers["Via"])
        return web.Response(body=OTHER_APP)

    other = web.Application()
    other.router.add_get("/web/{file:.+}", serve)
    async with TestServer(other) as member:
        first, second, *others = node.replica.configuration.members
        second = replace(second, api=f"127.0.0.1:{member.port}")
        node.replica.configuration = replace(node.replica.configuration, members=(first, second, *others))
        address = f"/web/{deskraft.api.static_site._hash(OTHER_APP)}/member.js"
        node.replica.programs = {"n1": "1", "n2": "1"}
        await expect_problem(await node.get(address), 404, "not-found")
        node.replica.programs = {"n1": "1", "n2": "2"}
        await expect_problem(await node.get(address, Via="1.1 deskraft"), 404, "not-found")
        assert not asked
        await expect_problem(await node.get(f"/web/{'0' * 24}/member.js"), 404, "not-found")
        answer = await node.get(address)
        assert (await answer.read(), answer.content_type) == (OTHER_APP, "text/javascript")
        assert "immutable" in answer.headers["Cache-Control"]
        assert (await node.get(address)).status == 200
        assert asked == ["1.1 deskraft"] * 2, "it is kept"


async def test_missing_app_script_is_replaced_by_reload_script(node: Node) -> None:
    """The replacement script reloads the page at most once per script URL."""
    answer = await node.get(f"/web/{'0' * 24}/app.js")
    assert "location.reload()" in await answer.text()
    assert answer.headers["Cache-Control"] == "no-store"


@pytest.mark.slow
async def test_unbundled_site_serves_each_module_separately() -> None:
    site = Site(bundled=False)
    served = {address.partition("/")[2]: file.body for address, file in site.files.items()}
    assert {each.relative_to(WEB).as_posix() for each in WEB.rglob("*.js")} - {WORKER} <= set(served)
    assert served["app.js"] == (WEB / "app.js").read_bytes()
    assert "member.js" not in site.pages["/"]
    assert site.policy == ""


async def test_page_links_to_translation_files_of_other_languages(node: Node) -> None:
    text = re.search(r'data-languages="([^"]+)"', await (await node.get("/")).text())
    assert text is not None
    languages = {code: (name, address) for code, name, address in json.loads(unescape(text[1]))}
    assert set(languages) == {path.stem for path in (WEB / "locales").iterdir()} - {"en", "ru"}
    for name, address in languages.values():
        answer = await node.get(address)
        assert answer.headers["Cache-Control"] == "public, max-age=31536000, immutable"
        assert (await answer.json())["language.name"] == name


async def test_service_worker_is_revalidated_on_every_load(node: Node) -> None:
    """Revalidation lets upgrades reach the service worker. It is served at the root, since its URL limits its scope."""
    answer = await node.get("/sw.js")
    assert (answer.status, answer.content_type) == (200, "text/javascript")
    assert answer.headers["Cache-Control"] == "no-cache"
