from django.http import HttpResponse, JsonResponse
from django.urls import path

from .models import Note
from .tasks import count_words


def notes(request):
    if request.method != "POST":
        return JsonResponse(list(Note.objects.order_by("id").values()), safe=False)
    note = Note.objects.create(text=request.POST["text"])
    count_words.delay(note.id)
    return JsonResponse({"id": note.id}, status=201)


def ready(request):
    Note.objects.exists()
    return HttpResponse("ok\n")


urlpatterns = [
    path("notes", notes),
    path("readyz", ready),
    path("livez", lambda request: HttpResponse("ok\n")),
]
