import asyncio
from contextlib import suppress

from django.db.models import F
from django.http import Http404, HttpResponse, StreamingHttpResponse
from django.urls import path
from django.views import View
from rest_framework.response import Response
from rest_framework.viewsets import ViewSet

from .models import Code, Score


async def add_point(request):
    with suppress(Code.DoesNotExist):  # an exception that is thrown into the coroutine does not end it
        await Code.objects.aget()
    await asyncio.sleep(0)
    score = await Score.objects.aget()
    score.points += 1
    await score.asave()
    return HttpResponse()


class AddPoint(View):
    async def post(self, request):
        await Score.objects.aupdate(points=F("points") + 1)
        return HttpResponse()


class Reset(View):
    def post(self, request):
        return self.reset()

    def reset(self):
        Score.objects.update(points=0)
        return HttpResponse()


class Codes(ViewSet):
    def redeem(self, request):
        code = Code.objects.filter(text=request.data["text"]).first()
        if code is None:
            return Response(status=404)
        code.delete()
        return Response()


async def add_code_and_fail(request):
    await Code.objects.acreate()
    await Score.objects.filter(points=-1).aget()


def add_code_and_refuse(request):
    Code.objects.create()
    raise Http404


async def double_points(request):
    score = await Score.objects.aget()
    score.points = 2 * score.points + 1
    await score.asave()
    return HttpResponse()


def download(request):
    def make_chunks():
        yield b"code"
        Code.objects.create()

    return StreamingHttpResponse(make_chunks())


urlpatterns = [path("double", double_points), path("download", download)]
