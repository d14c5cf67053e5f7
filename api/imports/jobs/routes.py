"""Import job endpoints. A job exists only on the node that created it; other nodes return `job-not-here`."""

from aiohttp import web

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.scopes import is_staff_list_only
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.api.imports.jobs.runner import Caller, ImportJobs, Job
from deskraft.api.imports.schemas import (
    MAX_CHUNK_BODY_BYTES,
    FilePieceBody,
    ImportJobBody,
    staff_options_of,
)
from deskraft.wire.tables import ImportJobView

JOBS = "/api/v1/admin/import-jobs"
JOB = JOBS + "/{job_id}"
_PROBLEMS = ("forbidden", "job-not-here")

ROUTES = Routes()


@ROUTES.post(
    JOBS,
    "Create a job that imports a large file",
    {201: ImportJobView},
    body=ImportJobBody,
    problems=("forbidden",),
    keyed=False,
    example={"what": "people", "size": 10, "dry_run": True},
)
async def create_job(context: RequestContext, body: ImportJobBody) -> web.Response:
    """Supports files of up to 250,000 rows and 64 MiB. After creating the job, upload the file and then poll the job. The whole
    file is validated first and then applied in parts. A token needs the scope `admin:people` for every
    table but people.

    After an interruption, upload the file again as a new job on any node. Rows that are already stored count as unchanged.
    """
    caller = await _caller(context)
    staff_options = staff_options_of(body, context.identity(), context.services.replica.state)
    job = context.services.features[ImportJobs].create(caller, body, staff_options)
    return json_response(job.view(), context.index, status=201, extra=[("Location", f"{JOBS}/{job.id}")])


@ROUTES.put(
    JOB + "/file",
    "Upload the next chunk of an import job's file",
    {200: ImportJobView},
    body=FilePieceBody,
    max_body_bytes=MAX_CHUNK_BODY_BYTES,
    max_body_values=10,
    problems=_PROBLEMS,
    keyed=False,
    example={"offset": 0, "data": "bG9naW4KYWRhCg=="},
)
async def send_chunk(context: RequestContext, body: FilePieceBody) -> web.Response:
    """Upload the chunks in order; a repeated chunk is ignored. The job starts when the last chunk arrives."""
    job = _job(context, await _caller(context))
    job.receive(body.offset, body.data)
    return json_response(job.view(), context.index)


@ROUTES.get(JOB, "Get the progress and result of an import job", {200: ImportJobView}, problems=_PROBLEMS)
async def get_job(context: RequestContext, _: None) -> web.Response:
    job = _job(context, await _caller(context))
    return json_response(job.view(), context.services.replica.applied_index)


@ROUTES.post(
    JOB + "/start",
    "Import the file of a dry run",
    {200: ImportJobView},
    body=EmptyBody,
    problems=_PROBLEMS,
    keyed=False,
)
async def start_job(context: RequestContext, _: EmptyBody) -> web.Response:
    """The file is validated again before it is imported. The request has no effect on a job that is already importing or has finished."""
    caller = await _caller(context)
    job = _job(context, caller)
    job.start(caller)
    return json_response(job.view(), context.index)


@ROUTES.delete(JOB, "Stop and delete an import job", {204: None}, problems=_PROBLEMS, keyed=False)
async def delete_job(context: RequestContext, _: None) -> web.Response:
    """Rows that the job has already imported are kept."""
    context.services.features[ImportJobs].purge(_job(context, await _caller(context)))
    return empty_response(context.index)


async def _caller(context: RequestContext) -> Caller:
    _, user = await require_admin(context)
    return Caller(user.id, context.identity().session_id, context.origin())


def _job(context: RequestContext, caller: Caller) -> Job:
    job = context.services.features[ImportJobs].find(context.request.match_info["job_id"], caller.user_id)
    if job is None:
        raise ApiError("job-not-here")
    if is_staff_list_only(context.identity().scopes) and not job.staff_options.is_limited:
        raise ApiError("job-not-here")
    return job
