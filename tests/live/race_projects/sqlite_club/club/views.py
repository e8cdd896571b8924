from django.http import HttpResponse
from django.urls import path
from django.views import View
from django.views.decorators.http import require_POST

from .models import Basket, Member


def open_basket(request):
    if not Basket.objects.filter(owner_id=1).exists():
        Basket.objects.create(owner_id=1)
    return HttpResponse()


@require_POST
def join(request):
    if Member.objects.filter(name=request.POST["name"]).exists():
        return HttpResponse(status=409)
    Member.objects.create(name=request.POST["name"])
    return HttpResponse()


class Reward(View):
    def post(self, request, pk):
        member = Member.objects.get(pk=pk)
        member.points += 1
        member.save()
        return HttpResponse()


urlpatterns = [path("basket", open_basket)]
