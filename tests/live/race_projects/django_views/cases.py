import sys

import pytest
from django.http import Http404, HttpRequest
from django.test import AsyncRequestFactory, RequestFactory, TestCase
from rest_framework.test import APIRequestFactory
from scores import views
from scores.models import Code, Score


class Views(TestCase):
    def setUp(self):
        Score.objects.create()

    async def test_async_function(self):
        assert (await views.add_point(AsyncRequestFactory().post("/"))).status_code == 200

    async def test_async_function_that_raises(self):
        with pytest.raises(Score.DoesNotExist):
            await views.add_code_and_fail(AsyncRequestFactory().post("/"))

    def test_function_that_raises(self):
        request = HttpRequest()
        request.method = "POST"
        with pytest.raises(Http404):
            views.add_code_and_refuse(request)

    def test_part_of_a_view(self):
        view = views.Reset()
        view.setup(RequestFactory().post("/"))
        assert view.reset().status_code == 200

    def test_under_a_profiler(self):
        sys.setprofile(lambda *_: None)
        views.Reset.as_view()(RequestFactory().post("/"))
        sys.setprofile(None)

    def test_async_view_behind_the_client(self):
        assert self.client.post("/double").status_code == 200

    def test_streamed_response(self):
        assert self.client.get("/download").getvalue() == b"code"

    def test_viewset(self):
        Code.objects.create(text="a")
        request = APIRequestFactory().post("/", {"text": "a"}, format="json")
        assert views.Codes.as_view({"post": "redeem"})(request).status_code == 200


class Classes(TestCase):
    def setUp(self):
        Score.objects.create()
        self.request = RequestFactory().post("/")

    async def test_async_class_in_another_thread(self):
        assert (await views.AddPoint.as_view()(self.request)).status_code == 200

    def test_synchronous_class_after_an_async_one(self):
        assert views.Reset.as_view()(self.request).status_code == 200
